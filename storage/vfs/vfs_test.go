package vfs

import (
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestContract checks what every implementation must do.
func TestContract(t *testing.T) {
	mem := NewMemory()
	pass := func(Op, string) error { return nil }
	tests := []struct {
		name string
		fs   FS
		dir  string
	}{
		{"OS", OS{}, t.TempDir()},
		{"Memory", mem, "/m"},
		{"Faulty", Faulty{Base: NewMemory(), Hook: pass}, "/f"},
	}
	for _, tt := range tests {
		d := tt.dir + "/x/y"
		require.NoError(t, tt.fs.MkdirAll(d))
		require.NoError(t, tt.fs.MkdirAll(d))
		if _, err := tt.fs.Open(d + "/no"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: Open: got %v, want ErrNotExist", tt.name, err)
		}
		if _, err := tt.fs.Stat(d + "/no"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: Stat: got %v, want ErrNotExist", tt.name, err)
		}
		f, err := tt.fs.Create(d + "/b")
		require.NoError(t, err)
		_, err = f.WriteAt([]byte("hello"), 3)
		require.NoError(t, err)
		require.NoError(t, f.Preallocate(100))
		require.NoError(t, f.Preallocate(50))
		if size, err := f.Size(); size != 100 || err != nil {
			t.Errorf("%s: %d bytes after two preallocations, %v; want 100", tt.name, size, err)
		}
		require.NoError(t, f.Truncate(6))
		require.NoError(t, f.Truncate(9))
		require.NoError(t, f.Sync())
		b := make([]byte, 20)
		if n, err := f.ReadAt(b, 0); string(b[:n]) != "\x00\x00\x00hel\x00\x00\x00" || err != io.EOF {
			t.Errorf("%s: ReadAt: got %q, %v", tt.name, b[:n], err)
		}
		require.NoError(t, WriteFile(tt.fs, d+"/a", []byte("one")))
		require.NoError(t, WriteFile(tt.fs, d+"/a", []byte("two")))
		if got, err := ReadFile(tt.fs, d+"/a", 3); string(got) != "two" || err != nil {
			t.Errorf("%s: ReadFile: got %q, %v", tt.name, got, err)
		}
		if _, err := ReadFile(tt.fs, d+"/a", 2); err == nil {
			t.Errorf("%s: ReadFile beyond the limit: got nil", tt.name)
		}
		require.NoError(t, tt.fs.Rename(d+"/b", d+"/c"))
		if names, err := tt.fs.List(d); err != nil || !slices.Equal(names, []string{"a", "c"}) {
			t.Errorf("%s: List: got %v, %v", tt.name, names, err)
		}
		require.NoError(t, tt.fs.Remove(d+"/c"))
		if n, err := f.ReadAt(b, 3); n != 6 || err != io.EOF {
			t.Errorf("%s: an open file cannot be read after its removal: %d, %v", tt.name, n, err)
		}
		require.NoError(t, f.Close())
		require.NoError(t, tt.fs.SyncDir(d))
		lock, err := tt.fs.Lock(d + "/lock")
		require.NoError(t, err)
		if _, err := tt.fs.Lock(d + "/lock"); !errors.Is(err, ErrLocked) {
			t.Errorf("%s: second Lock: got %v, want ErrLocked", tt.name, err)
		} else if tt.name == "OS" && !strings.Contains(err.Error(), strconv.Itoa(os.Getpid())) {
			t.Errorf("OS: %v does not name the process", err)
		}
		require.NoError(t, lock.Close())
		lock, err = tt.fs.Lock(d + "/lock")
		require.NoError(t, err)
		require.NoError(t, lock.Close())
	}
}

// outcomes runs a scenario with many seeds and returns the contents of file a after each crash.
func outcomes(t *testing.T, scenario func(m *Memory)) map[string]bool {
	t.Helper()
	seen := map[string]bool{}
	for seed := range uint64(64) {
		m := NewMemory()
		require.NoError(t, m.MkdirAll("/d"))
		require.NoError(t, m.SyncDir("/"))
		scenario(m)
		after := m.CloneAfterPowerCut(rand.New(rand.NewPCG(seed, 0)))
		b, err := ReadFile(after, "/d/a", 1<<20)
		if errors.Is(err, fs.ErrNotExist) {
			seen["absent"] = true
			continue
		}
		require.NoError(t, err)
		seen[strings.TrimRight(string(b), "\x00")] = true
	}
	return seen
}

func TestCrash(t *testing.T) {
	open := func(m *Memory) File {
		f, err := m.Create("/d/a")
		require.NoError(t, err)
		return f
	}
	write := func(f File, s string) {
		_, err := f.WriteAt([]byte(s), 0)
		require.NoError(t, err)
	}
	tests := []struct {
		name     string
		scenario func(m *Memory)
		want     []string
	}{
		{"all synced", func(m *Memory) {
			f := open(m)
			write(f, "one")
			require.NoError(t, f.Sync())
			require.NoError(t, m.SyncDir("/d"))
		}, []string{"one"}},
		{"name not synced", func(m *Memory) {
			f := open(m)
			write(f, "one")
			require.NoError(t, f.Sync())
		}, []string{"absent", "one"}},
		{"content overwritten twice", func(m *Memory) {
			f := open(m)
			write(f, "one")
			require.NoError(t, f.Sync())
			require.NoError(t, m.SyncDir("/d"))
			write(f, "two")
			write(f, "new")
		}, []string{"new", "one", "two"}},
		{"failed sync", func(m *Memory) {
			f := open(m)
			write(f, "one")
			require.NoError(t, f.Sync())
			require.NoError(t, m.SyncDir("/d"))
			write(f, "two")
			bad := Faulty{Base: m, Hook: func(op Op, _ string) error {
				if op == OpSync {
					return syscall.EIO
				}
				return nil
			}}
			g, err := bad.OpenWrite("/d/a")
			require.NoError(t, err)
			if err := g.Sync(); !errors.Is(err, syscall.EIO) {
				t.Errorf("Sync: got %v, want EIO", err)
			}
			require.NoError(t, f.Sync()) // reports success although the data is lost
		}, []string{"one"}},
		{"rename and remove not synced", func(m *Memory) {
			require.NoError(t, WriteFile(m, "/d/a", []byte("one")))
			f, err := m.Create("/d/b")
			require.NoError(t, err)
			write(f, "two")
			require.NoError(t, f.Sync())
			require.NoError(t, m.SyncDir("/d"))
			require.NoError(t, m.Rename("/d/b", "/d/a"))
		}, []string{"one", "two"}},
		{"removed, not synced", func(m *Memory) {
			require.NoError(t, WriteFile(m, "/d/a", []byte("one")))
			require.NoError(t, m.Remove("/d/a"))
		}, []string{"absent", "one"}},
	}
	for _, tt := range tests {
		seen := outcomes(t, tt.scenario)
		for _, want := range tt.want {
			if !seen[want] {
				t.Errorf("%s: %q never happened", tt.name, want)
			}
			delete(seen, want)
		}
		for got := range seen {
			t.Errorf("%s: got %q", tt.name, got)
		}
	}
}

func TestCapacity(t *testing.T) {
	m := NewMemory()
	m.SetCapacity(1000)
	f, err := m.Create("/a")
	require.NoError(t, err)
	require.NoError(t, f.Preallocate(900))
	if _, err := f.WriteAt(make([]byte, 200), 850); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write beyond the capacity: got %v, want ENOSPC", err)
	}
	if _, err := f.WriteAt(make([]byte, 100), 800); err != nil {
		t.Errorf("write within the capacity: %v", err)
	}
}

func TestWriteFileIsDurable(t *testing.T) {
	seen := outcomes(t, func(m *Memory) {
		require.NoError(t, WriteFile(m, "/d/a", []byte("old")))
		require.NoError(t, WriteFile(m, "/d/a", []byte("new")))
	})
	if len(seen) != 1 || !seen["new"] {
		t.Errorf("after a power cut: got %v, want only the new content", seen)
	}
}

func TestFailedWriteFileKeepsTheOldContent(t *testing.T) {
	m := NewMemory()
	m.SetCapacity(1000)
	require.NoError(t, WriteFile(m, "/a", []byte("old")))
	if err := WriteFile(m, "/a", make([]byte, 2000)); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("got %v, want ENOSPC", err)
	}
	if got, err := ReadFile(m, "/a", 2000); string(got) != "old" {
		t.Errorf("got %q, %v; want the old content", got, err)
	}
}
