package maintenance_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

var (
	storedFile = regexp.MustCompile(`(log|snapshot)\.[0-9a-f]{16}$`) // also one that was set aside
	writeName  = regexp.MustCompile(`/write\d+`)
)

// storedWrites returns the writes of which any file on the machine has a copy. The server must not run.
func (m *machine) storedWrites() map[string]bool {
	all := map[string]bool{}
	note := func(text []byte) {
		if name := writeName.Find(text); name != nil {
			all[string(name)] = true
		}
	}
	alone := m.t.TempDir()
	require.NoError(m.t, filepath.WalkDir(m.Dir, func(file string, _ fs.DirEntry, err error) error {
		name := storedFile.FindString(file)
		if name == "" {
			return err
		}
		require.NoError(m.t, os.Symlink(file, filepath.Join(alone, name)))
		wal.Salvage(vfs.OS{}, alone, func(r record.Record) error {
			note(r.Body())
			return nil
		})
		if state, err := disk.ReadSnapshotState(vfs.OS{}, alone, name, tree.OneByOne); err == nil {
			for n := range state.Tree.MirrorNodes {
				note(n.Path)
			}
		}
		return os.Remove(filepath.Join(alone, name))
	}))
	return all
}

// requireNothingDestroyed checks a server that has just ended.
func (m *machine) requireNothingDestroyed() {
	after := m.storedWrites()
	for name := range m.storedAtStart {
		require.True(m.t, after[name], "the server has removed the last copy of %s:\n%s", name, m.ReadLog())
	}
}
