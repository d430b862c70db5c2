package backup

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func serverOptions(dir string) disk.Options {
	return disk.Options{FS: vfs.OS{}, Dir: dir, Server: 1, Incarnation: [16]byte{1}, SegmentBytes: 4096, SnapshotsKept: 2}
}

// runServer writes a history as a server does that is idle after each write, with snapshots after these numbers of writes.
func runServer(t *testing.T, h *history, snapshotsAt ...int) (*disk.Disk, string) {
	dir := t.TempDir()
	d, _, _, _, err := disk.Open(serverOptions(dir))
	require.NoError(t, err)
	ops := []zab.PersistOp{{Kind: zab.PersistPromise, Epoch: 1, To: 1}}
	for i, r := range h.records {
		_, err := d.Persist(append(ops, zab.PersistOp{Kind: zab.PersistAppend, Records: h.records[i : i+1]}), func(*zab.PersistOp) {})
		require.NoError(t, errors.Join(err, d.SealLog(r.Zxid), d.PreallocateNextSegment()))
		ops = nil
		if len(snapshotsAt) > 0 && snapshotsAt[0] == i+1 {
			snapshotsAt = snapshotsAt[1:]
			saveSnapshot(t, d, h.state(i+1))
		}
	}
	return d, dir
}

func saveSnapshot(t *testing.T, d *disk.Disk, l Loaded) {
	_, err := d.WriteSnapshot(l.State, func() bool { return false })
	d.RequestPurge()
	_, _, trimErr := d.PurgeIfRequested()
	require.NoError(t, errors.Join(err, trimErr))
}

// corruptions change the end of a file's content, which preallocated zeros may follow.
var corruptions = map[string]func(name string, content []byte) error{
	"deleted": func(name string, _ []byte) error { return os.RemoveAll(name) },
	"emptied": func(name string, _ []byte) error { return os.Truncate(name, 0) },
	"halved":  func(name string, content []byte) error { return os.Truncate(name, int64(len(content)/2)) },
	"cut by a byte": func(name string, content []byte) error {
		return os.Truncate(name, int64(max(0, len(content)-1)))
	},
	"zeros in its last third": func(name string, content []byte) error { return zeroFrom(name, content, len(content)*2/3) },
	"zeros after an earlier seal": func(name string, content []byte) error {
		const firstFrame = 512
		if len(content) < firstFrame+4 {
			return zeroFrom(name, content, 0)
		}
		magic := content[firstFrame : firstFrame+4]
		seal := max(0, bytes.LastIndex(content, magic))
		return zeroFrom(name, content, max(0, bytes.LastIndex(content[:seal], magic)))
	},
}

func zeroFrom(name string, content []byte, from int) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(make([]byte, len(content)-from), int64(from))
	return errors.Join(err, f.Close())
}

// corrupt applies a corruption. It returns false if that is not possible with this file or folder.
func corrupt(t *testing.T, dir, file, corruption string) bool {
	name := filepath.Join(dir, file)
	info, err := os.Stat(name)
	if err != nil || info.IsDir() && corruption != "deleted" {
		return false
	}
	content, _ := os.ReadFile(name) // a folder has none
	require.NoError(t, corruptions[corruption](name, bytes.TrimRight(content, "\x00")))
	return true
}

// TestAllReadersAgree damages each file of a stopped server in several ways. The start, verify and restore (which both call Read), and
// Salvage must name the same loss, and that must be the true one. The scrub must find and repair the same corruption in a running server.
func TestAllReadersAgree(t *testing.T) {
	longtests.MarkConcurrent(t)
	h := &history{start: time.Now().Truncate(time.Second), data: make([]byte, 200), random: true}
	for range 40 {
		h.create()
	}
	for name, snapshotsAt := range map[string][]int{"no snapshot": nil, "older snapshots": {12, 24}, "a last snapshot": {20, 40}} {
		for _, clean := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, clean stop %v", name, clean), func(t *testing.T) {
				t.Parallel()
				d, intact := runServer(t, h, snapshotsAt...)
				require.NoError(t, d.Close(clean))
				refusals := 0
				require.NoError(t, fs.WalkDir(os.DirFS(intact), ".", func(file string, _ fs.DirEntry, err error) error {
					for corruption := range corruptions {
						dir := t.TempDir()
						require.NoError(t, os.CopyFS(dir, os.DirFS(intact)))
						if file == "." || !corrupt(t, dir, file, corruption) {
							continue
						}
						t.Run(file+" "+corruption, func(t *testing.T) {
							if compareReaders(t, h, dir, clean) {
								return
							}
							refusals++
							if clean {
								checkScrub(t, h, snapshotsAt, file, corruption)
							}
						})
					}
					return err
				}))
				if refusals < 10 {
					t.Errorf("only %d accidents were damage", refusals)
				}
			})
		}
	}
}

// compareReaders reports whether the server starts.
func compareReaders(t *testing.T, h *history, dir string, clean bool) (starts bool) {
	last := h.records[len(h.records)-1].Zxid
	read, readErr := Read(t.Context(), dir, time.Time{}, func(string) {})
	salvaged, loss, salvageErr := Salvage(dir)
	d, state, rec, _, startErr := disk.Open(serverOptions(dir)) // last, because it repairs
	if startErr == nil {
		require.NoError(t, errors.Join(readErr, salvageErr, d.Close(false)))
		for _, r := range rec.Tail {
			state.Apply(r, nil)
		}
		if read.Tree.Digest() != state.Tree.Digest() || salvaged.Tree.Digest() != state.Tree.Digest() || !strings.HasSuffix(loss.String(), "lost: nothing") {
			t.Errorf("the server starts with %s, verify finds %s, and salvage says:\n%s", state.Zxid, read.Zxid, loss)
		}
		if clean && state.Zxid != last { // after a crash, nothing says how long the log was
			t.Errorf("the server starts with %s, but had %s", state.Zxid, last)
		}
		return true
	}

	_, _, _, _, againErr := disk.Open(serverOptions(dir))
	var saved zxid.Zxid
	lost := ""
	for i, err := range []error{startErr, againErr, readErr} {
		damage, ok := errors.AsType[*disk.DamageError](err)
		if !ok {
			t.Fatalf("the start says %q, but reader %d says %v", startErr, i, err)
		}
		if i == 0 {
			saved = damage.Loss.Saved
			lost = damage.Loss.Describe("")
		}
		if damage.Loss.Saved != saved || damage.Loss.Describe("") != lost {
			t.Errorf("the start says %q, but reader %d says %q", startErr, i, err)
		}
	}
	if saved == 0 {
		if salvageErr == nil {
			t.Errorf("the start says %q, but salvage says:\n%s", startErr, loss)
		}
		return false
	}
	require.NoError(t, salvageErr)
	same := loss.found // with its doubts, which the exported fields cannot express
	same.Saved, same.Last, same.Open = loss.Saved, loss.Last, loss.Open
	if salvaged.Zxid != saved || same.Describe("") != lost || len(loss.Damage) == 0 {
		t.Errorf("the start says %q, but salvage says:\n%s", startErr, loss)
	}
	if salvaged.Tree.Digest() != h.state(int(saved.Counter())+1).Tree.Digest() || loss.Last != last && (clean || !loss.Open) {
		t.Errorf("the server had %s, but salvage says:\n%s", last, loss)
	}
	return false
}

// checkScrub corrupts the files of a running server, which must notice and repair that.
func checkScrub(t *testing.T, h *history, snapshotsAt []int, file, corruption string) {
	d, dir := runServer(t, h, snapshotsAt...)
	corrupt(t, dir, file, corruption)
	scrub := func() disk.Damage {
		s := d.ScrubAll()
		for done := false; !done; {
			_, done = s.Step()
		}
		return d.Damage()
	}
	if scrub().Err == nil {
		t.Error("the scrub finds nothing")
	}
	for range 3 { // as the engine does
		d.RequestPurge()
		_, _, err := d.PurgeIfRequested()
		require.NoError(t, err)
		if d.Damage().SnapshotFrom != 0 {
			saveSnapshot(t, d, h.state(len(h.records)))
		}
	}
	require.NoError(t, errors.Join(scrub().Err, d.Close(false)))
	if l, err := Load(dir, time.Time{}); err != nil || l.Tree.Digest() != h.state(len(h.records)).Tree.Digest() {
		t.Errorf("after the scrub: %+v, %v", l, err)
	}
}
