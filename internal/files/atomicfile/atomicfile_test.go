package atomicfile

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestALeftoverDoesNotExposeASecret(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(name+".tmp", []byte("a longer leftover"), 0o644))
	require.NoError(t, WriteFile(name, []byte("secret"), 0o600))
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, "secret", string(data))
	info, err := os.Stat(name)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())
	require.NoFileExists(t, name+".tmp")
}

// steps is an FS and a File that notes what is done to it.
type steps []string

func (s *steps) note(step string) error {
	*s = append(*s, step)
	return nil
}

func (s *steps) Create(name string) (*steps, error)     { return s, s.note("create " + name) }
func (s *steps) WriteAt(b []byte, _ int64) (int, error) { return len(b), s.note("write") }
func (s *steps) Sync() error                            { return s.note("sync") }
func (s *steps) Close() error                           { return s.note("close") }
func (s *steps) Rename(_, _ string) error               { return s.note("rename") }
func (s *steps) Remove(string) error                    { return s.note("remove") }
func (s *steps) SyncDir(dir string) error               { return s.note("sync " + dir) }

func TestContentIsDurableBeforeItsName(t *testing.T) {
	var done steps
	require.NoError(t, WriteIn(&done, "/data/myid", []byte("1")))
	require.Equal(t, steps{"create /data/myid.tmp", "write", "sync", "close", "rename", "sync /data"}, done)
}
