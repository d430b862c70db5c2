package preflight

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

func TestSchemes(t *testing.T) {
	d := Demands{Schemes: map[string]string{"world": "/", "sasl": "/kafka", "own": "/plugin"}}
	require.Len(t, d.Warnings(0, diagnosis.Limits{}), 1)
	require.Equal(t, "/kafka", d.Warnings(0, diagnosis.Limits{DisabledSchemes: []string{"sasl"}})[1].Path)
}

func TestDisk(t *testing.T) {
	const mib = 1 << 20
	small := diagnosis.DiskLimits{Size: 256 * mib, Usable: 240 * mib, TreeBytesMax: 60 * mib}
	crowded := diagnosis.DiskLimits{Size: 1000 * mib, Usable: 240 * mib, TreeBytesMax: 60 * mib}
	old := OldFiles{Folders: []string{"/data/version-2"}, Bytes: 700 * mib, DiskSize: 1000 * mib}
	elsewhere := old
	elsewhere.DiskSize = 2000 * mib
	tree := TreeSize{TreeBytes: 55 * mib}
	for name, c := range map[string]struct {
		demands Demands
		disk    diagnosis.DiskLimits
		begins  string // "" for no warning
	}{
		"no limit":                 {Demands{TreeSize: tree}, diagnosis.DiskLimits{}, ""},
		"a tree that fits":         {Demands{TreeBytes: 50 * mib}, small, ""},
		"a tree that compresses":   {Demands{TreeBytes: 100 * mib, SnapshotBytes: mib}, small, ""},
		"a small disk":             {Demands{TreeSize: tree}, small, "the tree takes about 55 MiB"},
		"ZooKeeper's old files":    {Demands{TreeSize: tree, OldFiles: old}, crowded, "ZooKeeper's files in /data/version-2 take 700 of"},
		"old files on another one": {Demands{TreeSize: tree, OldFiles: elsewhere}, crowded, "other files take 760 of"},
	} {
		warnings := c.demands.Warnings(0, diagnosis.Limits{Disk: c.disk})
		if c.begins == "" {
			require.Empty(t, warnings, name)
			continue
		}
		require.Len(t, warnings, 1, name)
		require.Regexp(t, "^"+c.begins, warnings[0].What, name)
	}
}

func TestOldFilesAreCountedOnce(t *testing.T) {
	folder := t.TempDir()
	content := make([]byte, 1<<20)
	_, _ = rand.Read(content) // never fails; a file system could compress anything else
	require.NoError(t, os.WriteFile(filepath.Join(folder, "snapshot.1"), content, 0o600))
	old := MeasureOldFiles(folder, folder)
	require.Equal(t, []string{folder}, old.Folders)
	require.InEpsilon(t, 1<<20, old.Bytes, 0.1)
}
