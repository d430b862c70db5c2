package vfs

import (
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// The kernel's path for the open file stays the same here, so only the next lookup can notice.
func TestUnlinkedNoticesAChangedSymbolicLink(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, errors.Join(os.Mkdir(dir+"/a", 0o700), os.Mkdir(dir+"/b", 0o700), os.Symlink("a", dir+"/data")))
	name := dir + "/data/log"
	plain, err := os.Create(name)
	require.NoError(t, err)
	defer plain.Close()
	f := osFile{File: plain, names: new(nameCheck)}
	if IsUnlinked(f, name) {
		t.Fatal("a new file counts as unlinked")
	}

	require.NoError(t, errors.Join(os.Remove(dir+"/data"), os.Symlink("b", dir+"/data")))
	f.names.checkedAt = f.names.checkedAt.Add(-nameCheckTTL)
	for i := range 2 {
		if !IsUnlinked(f, name) {
			t.Errorf("check %d has missed that the name leads elsewhere", i+1)
		}
	}
}

func TestSizeIfDueNoticesAnEmptiedFile(t *testing.T) {
	name := t.TempDir() + "/log"
	f, err := OS{}.Create(name)
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, f.Preallocate(100))
	if size, due := SizeIfCheckDue(f); size != 100 || !due {
		t.Errorf("at first: got %d, %t; want 100, true", size, due)
	}

	require.NoError(t, os.Truncate(name, 0))
	names := f.(osFile).names
	names.sizedAt = names.sizedAt.Add(-nameCheckTTL)
	if size, due := SizeIfCheckDue(f); size != 0 || !due {
		t.Errorf("a second later: got %d, %t; want 0, true", size, due)
	}
}
