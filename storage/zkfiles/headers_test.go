package zkfiles

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestCompleteHeaders(t *testing.T) {
	header, zeros := appendLogHeader(nil), make([]byte, 100)
	whole, err := os.ReadFile("testdata/3.9.6/log.1f")
	require.NoError(t, err)
	damaged := slices.Concat(zeros[:headerBytes], whole[headerBytes:])
	for name, c := range map[string]struct{ before, after []byte }{
		"empty":               {nil, header},
		"half a header":       {header[:headerBytes/2], header},
		"a few zeros":         {zeros[:3], header},
		"only zeros":          {zeros, slices.Concat(header, zeros[headerBytes:])},
		"only a header":       {header, header},
		"transactions":        {whole, whole},
		"a damaged header":    {damaged, damaged},
		"a short, other file": {[]byte("text"), []byte("text")},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			log := filepath.Join(dir, "log.1f")
			require.NoError(t, os.WriteFile(log, c.before, 0o600))
			d, err := Find(dir, "")
			require.NoError(t, err)
			require.NoError(t, d.WriteMissingHeaders())
			after, err := os.ReadFile(log)
			require.NoError(t, err)
			require.Equal(t, c.after, after)
		})
	}
}

func TestCompleteHeadersContinuesAfterAFailure(t *testing.T) {
	dir := t.TempDir()
	empty := filepath.Join(dir, "log.2")
	require.NoError(t, os.Symlink("missing", filepath.Join(dir, "log.1")))
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	d, err := Find(dir, "")
	require.NoError(t, err)
	require.ErrorIs(t, d.WriteMissingHeaders(), os.ErrNotExist)
	after, err := os.ReadFile(empty)
	require.NoError(t, err)
	require.Equal(t, appendLogHeader(nil), after)
}

// TestNewLogHasItsHeaderBeforeSync: ZooKeeper must be able to start if the writer is killed in between.
func TestNewLogHasItsHeaderBeforeSync(t *testing.T) {
	log := Log{FS: vfs.OS{}, Folder: t.TempDir()}
	require.NoError(t, log.Append(1, []byte("entry")))
	content, err := os.ReadFile(filepath.Join(log.Folder, "log.1"))
	require.NoError(t, err)
	require.Equal(t, appendLogHeader(nil), content)
	require.NoError(t, log.Close())
	require.NoFileExists(t, filepath.Join(log.Folder, newLogFile))
}

// TestZeroedHeaderIsDamage: otherwise, the transactions of the newest log would be dropped silently.
func TestZeroedHeaderIsDamage(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/3.9.6")))
	newest := filepath.Join(dir, "log.3d")
	content, err := os.ReadFile(newest)
	require.NoError(t, err)
	clear(content[:headerBytes])
	require.NoError(t, os.WriteFile(newest, content, 0o600))
	d, err := Find(dir, "")
	require.NoError(t, err)
	_, err = d.Verify()
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, "log.3d, byte 0: damaged: the header has only zeros")
}
