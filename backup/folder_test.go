package backup

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// history is a Server that creates /1, /2 and so on.
type history struct {
	records []record.Record
	applied int // how many of the records the server has applied
	start   time.Time
	data    []byte                // of each znode
	random  bool                  // each znode gets new random data
	wrong   map[int]time.Duration // the error of the leader's clock at some seconds
}

// create adds a transaction that creates the next znode. Znode /n is created at second n.
func (h *history) create() {
	n := len(h.records) + 1
	if h.random {
		_, _ = rand.Read(h.data) // never fails
	}
	body := (&wire.CreateRequest{Path: fmt.Appendf(nil, "/%d", n), Data: h.data, ACL: wire.NewACLs(wire.WorldAnyone(31))}).Append(nil)
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, TimeMs: h.at(n).Add(h.wrong[n]).UnixMilli(), Body: body})
	var chain uint64
	if n > 1 {
		chain = h.records[n-2].Chain
	}
	h.records = append(h.records, record.View(record.Append(nil, chain, zxid.New(1, uint32(n-1)), record.Transaction, txn)))
}

func (h *history) at(second int) time.Time { return h.start.Add(time.Duration(second) * time.Second) }

// state applies the first n transactions.
func (h *history) state(n int) Loaded {
	s := replica.NewState()
	for _, r := range h.records[:n] {
		s.Apply(r, nil)
	}
	return Loaded{State: s, At: h.at(n).Add(h.wrong[n])}
}

func (h *history) Applied() zxid.Zxid { return h.records[h.applied-1].Zxid }

func (h *history) ReadLog(after wal.Position) (raw []byte, err error) {
	for _, r := range h.records {
		if r.Zxid > after.Zxid {
			raw = append(raw, r.Raw...)
		}
	}
	return raw, nil
}

var errOutside = errors.New("outside")

func logTo(t *testing.T) func(string) { return func(text string) { t.Log(text) } }

// TestLeftoversOfAKilledBackupAreRemoved checks that what a killed process leaves behind is removed, and that running
// processes keep their directories.
func TestLeftoversOfAKilledBackupAreRemoved(t *testing.T) {
	folder, err := Open(t.TempDir(), logTo(t))
	require.NoError(t, err)
	running, remove, err := folder.Unfinished()
	require.NoError(t, err)
	defer remove()
	killed := filepath.Join(folder.dir, unfinishedPrefix+"1")
	require.NoError(t, os.MkdirAll(killed, 0o700))
	_, removeNext, err := folder.Unfinished()
	require.NoError(t, err)
	removeNext()
	left, err := filepath.Glob(folder.dir + "/" + unfinishedPrefix + "*")
	if err != nil || !slices.Equal(left, []string{running}) {
		t.Errorf("left are %v, %v; want %s", left, err, running)
	}
}

func TestFolder(t *testing.T) {
	t.Run("directory", func(t *testing.T) { testFolder(t, t.TempDir()) })
	t.Run("store", func(t *testing.T) {
		s := storetest.Start(t)
		testFolder(t, "s3://bucket/some/prefix")
		if s.Puts > 20 || len(s.Replaced) > 0 { // three snapshots with their claim, time and proof files, and the logs and flag files of two
			t.Errorf("the store has received %d files, and %v again", s.Puts, s.Replaced)
		}
	})
}

// testFolder makes backups of /1 to /3, /6 and /10, and archives what follows the first two up to
// /6 and /8.
func testFolder(t *testing.T, address string) {
	ctx := t.Context()
	folder, err := Open(address, logTo(t))
	require.NoError(t, err)
	defer folder.Close()
	h := &history{start: time.Now().Truncate(time.Second).Add(time.Hour)} // so that the clock is never ahead
	for range 11 {
		h.create()
	}
	add := func(l Loaded, follow ...int) Kept {
		if len(follow) == 0 {
			k, err := folder.Add(ctx, l)
			require.NoError(t, err)
			return k
		}
		archive, err := folder.Begin(ctx, l)
		require.NoError(t, err)
		for _, h.applied = range follow { // the server's log is always ahead
			require.NoError(t, archive.Follow(h, 1<<30))
		}
		require.NoError(t, archive.Close(ctx))
		return archive.Kept
	}
	first := add(h.state(3), 5, 5, 6)
	second := h.state(6)
	second.At = h.at(8) // the clock of this machine is ahead of the leader's
	add(second, 8)
	add(h.state(10))

	tests := []struct {
		at   time.Time
		want int   // znodes
		err  error // errOutside stands for any OutsideError
	}{
		{time.Time{}, 10, nil},
		{h.at(11), 0, errOutside},
		{h.at(10), 10, nil},
		{h.at(10).Add(-time.Millisecond), 0, ErrGap},
		{h.at(8), 8, nil},
		{h.at(7), 7, nil},
		{h.at(7).Add(-time.Millisecond), 6, nil},
		{h.at(6), 6, nil},
		{h.at(5).Add(time.Millisecond), 5, nil},
		{h.at(5).Add(-time.Millisecond), 4, nil},
		{h.at(3), 3, nil},
		{h.at(3).Add(-time.Millisecond), 0, errOutside},
	}
	for _, tt := range tests {
		l, err := Read(ctx, address, tt.at, logTo(t))
		if o, ok := errors.AsType[*OutsideError](err); ok {
			err = errOutside
			if !o.First.Equal(h.at(3)) || !o.Last.Equal(h.at(10)) {
				t.Errorf("%v, but it has the time from %v to %v", o, h.at(3), h.at(10))
			}
		}
		if !errors.Is(err, tt.err) {
			t.Errorf("state as of %v: %v, want %v", tt.at, err, tt.err)
		} else if err == nil && l.Tree.Digest() != h.state(tt.want).Tree.Digest() {
			t.Errorf("state as of %v ends at %v, want %d znodes", tt.at, l.Zxid, tt.want)
		}
	}
	if l, err := Read(ctx, first.Address, time.Time{}, logTo(t)); err != nil || l.Zxid != h.records[5].Zxid {
		t.Errorf("the first backup ends at %v, %v", l.Zxid, err)
	}

	list, err := folder.List(ctx)
	if err != nil || len(list) != 3 || list[2].Address != first.Address || list[2].Zxid != h.records[2].Zxid {
		t.Fatalf("got backups %+v, %v", list, err)
	}
	for _, k := range list {
		require.NoError(t, folder.Remove(ctx, k))
	}
	if _, err := Read(ctx, address, time.Time{}, logTo(t)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty folder: %v", err)
	}
}

// Backups that begin at the same time must not take each other's new directories for those of killed processes.
func TestBackupsBeginTogether(t *testing.T) {
	parent := t.TempDir()
	var backups sync.WaitGroup
	for range 4 {
		backups.Go(func() {
			for range 200 {
				dir, remove, err := reserve(parent, unfinishedPrefix)
				if err == nil {
					err = os.WriteFile(filepath.Join(dir, "data"), nil, 0o600)
					remove()
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	backups.Wait()
}

type closerFunc func() error

func (f closerFunc) Close() error { return f() }

func TestReservedDirectoriesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	abandoned, fresh := dir+"/..unfinished-1", dir+"/..unfinished-2"
	require.NoError(t, os.Mkdir(abandoned, 0o700))
	require.NoError(t, os.Mkdir(fresh, 0o700))
	require.NoError(t, os.Chtimes(abandoned, time.Time{}, time.Unix(1, 0)))
	_, remove, err := reserve(dir, unfinishedPrefix)
	require.NoError(t, err)
	remove()
	require.NoDirExists(t, abandoned)
	release(fresh, closerFunc(func() error {
		require.DirExists(t, fresh, "NFS needs the lock to be closed first")
		return nil
	}))
	require.NoDirExists(t, fresh)
}
