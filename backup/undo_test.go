package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// undoServer is a server whose data directory is the source of undos.
type undoServer struct {
	*testing.T
	data string
	to   Target
}

func startUndoServer(t *testing.T) *undoServer {
	s := &undoServer{T: t, data: filepath.Join(t.TempDir(), "data")}
	server, err := embedded.New(embedded.Options{Dir: s.data})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, server.Close()) })
	s.to = Target{Asker: remote.Asker{Timeout: time.Minute}, Dial: func(ctx context.Context) (*client.Client, error) {
		return client.Dial(ctx, client.Options{Servers: []string{server.Address()}, Operator: true})
	}}
	return s
}

func (s *undoServer) dial() *client.Client {
	zk, err := s.to.Dial(s.Context())
	require.NoError(s, err)
	s.Cleanup(func() { _ = zk.Close(s.Context()) })
	return zk
}

// prepare chooses the first change after the moment, or else the unmistakable one.
func (s *undoServer) prepare(u *Undo) *ChangeList {
	u.Source, u.ListMax, u.Report = s.data, ListedMax, func(text string) { s.Log(text) }
	s.Cleanup(u.Close)
	list, err := u.Find(s.Context(), s.to)
	require.NoError(s, err)
	require.NoError(s, list.Doubt)
	if u.UpTo != 0 {
		list.Last = 0
	}
	_, err = u.Choose(list.Last)
	require.NoError(s, err)
	return list
}

// undo interrupts the undo after its first transaction, if the argument says so.
func (s *undoServer) undo(path string, z zxid.Zxid, interrupt bool) (*Change, map[subtree.Action]int, error) {
	u := &Undo{Path: path, Zxid: z}
	list := s.prepare(u)
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	count, _, err := u.Run(ctx, false, func(subtree.Action, string) {
		if interrupt {
			cancel()
		}
	})
	return list.Changes[list.Last], count, err
}

// pastFrom returns the past that a snapshot of this zxid would begin.
func (s *undoServer) pastFrom(z zxid.Zxid) past {
	return past{base: z,
		load: func() (*replica.State, error) {
			if z == 0 {
				return replica.NewState(), nil
			}
			state, err := loadAt(s.data, moment{zxid: z})
			return state.State, err
		},
		records: func(state *replica.State, fn func(record.Record) error) error { return recordsAfter(s.data, state, fn) },
	}
}

func (s *undoServer) lastZxid() zxid.Zxid {
	end, err := Load(s.data, time.Time{})
	require.NoError(s, err)
	return end.Zxid
}

// checkEverySnapshot checks that the same change is taken back wherever the last snapshot was made, or none if want is nil.
// A log that begins there must not offer a part of it.
func (s *undoServer) checkEverySnapshot(path string, want *Change) {
	q, end := query{root: path, listMax: ListedMax}, s.lastZxid()
	for z := zxid.New(end.Epoch(), 1); z <= end; z++ {
		found, err := q.search(eachPast(s.pastFrom(z), s.pastFrom(0)))
		require.NoError(s, err)
		list, err := found.list()
		require.NoError(s, err, z)
		if want == nil {
			assert.Error(s, list.Doubt, z)
			continue
		}
		require.NoError(s, list.Doubt, z)
		assert.Equal(s, want.First, list.Changes[list.Last].First, z)

		found, err = q.search(eachPast(s.pastFrom(z)))
		require.NoError(s, err)
		if list, err := found.list(); err == nil && list.Doubt == nil {
			assert.Equal(s, want.First, list.Changes[list.Last].First, z)
		}
	}
}

// write runs operations such as "+/a" to create, "=/a" to set and "-/a" to delete. Each argument has a session of its own.
func (s *undoServer) write(sessions ...string) {
	for _, session := range sessions {
		zk := s.dial()
		for word := range strings.FieldsSeq(session) {
			var err error
			switch word[0] {
			case '+':
				_, err = zk.Create(s.Context(), word[1:], nil, client.CreateOptions{})
			case '=':
				_, err = zk.Set(s.Context(), word[1:], []byte(session), client.AnyVersion)
			default:
				err = zk.Delete(s.Context(), word[1:], client.AnyVersion)
			}
			require.NoError(s, err, word)
		}
	}
}

func TestNoSnapshotHidesADoubt(t *testing.T) {
	for _, sessions := range [][]string{
		{"+/app +/app/a +/app/b", "-/app/a", "-/app/b"},
		{"+/app +/app/a", "-/app/a", "=/app"},
		{"+/app", "-/app", "+/app"},
		{"+/app", "-/app", "+/app +/app/job", "-/app/job"},
	} {
		s := startUndoServer(t)
		s.write(sessions...)
		s.checkEverySnapshot("/app", nil)
	}
}

func TestAFreshChangeNeedsOnlyTheNewestSnapshot(t *testing.T) {
	for _, change := range []string{"=/app", "-/app/a -/app/b"} {
		s := startUndoServer(t)
		s.write("+/app +/app/a +/app/b +/other -/other")
		newest := s.pastFrom(s.lastZxid())
		s.write(change)
		oldest := s.pastFrom(newest.base - 3)
		oldest.load = func() (*replica.State, error) { return nil, errors.New("read too far") }
		found, err := query{root: "/app", listMax: ListedMax}.search(eachPast(newest, oldest))
		require.NoError(t, err, change)
		assert.NoError(t, found.doubt(), change)
	}
}

func TestDailyWritesKeepDeletionsInTheList(t *testing.T) {
	s := startUndoServer(t)
	beats := strings.Repeat("=/app ", 2*ListedMax)
	s.write("+/app +/app/a +/app/b +/app/c", "-/app/a -/app/b", beats, "-/app/c", beats)
	found, err := searchPast(s.pastFrom(0), query{root: "/app", listMax: ListedMax})
	require.NoError(t, err)
	require.Len(t, found.changes, ListedMax)
	assert.Equal(t, []int{2, 1}, []int{found.changes[0].Deleted, found.changes[1].Deleted})
	assert.Equal(t, 2*ListedMax, found.changes[0].Omitted)
}

func TestUndoRefusesATimeThatAWrongClockBlurs(t *testing.T) {
	at := time.Now().Add(-time.Hour)
	s := &search{query: query{after: moment{time: at}}, cut: cut{until: at}}
	for i, offset := range []time.Duration{-time.Second, time.Second, -time.Second} {
		s.noteTime(dated{zxid.Zxid(i + 1), at.Add(offset)})
	}
	_, err := s.list()
	assert.ErrorIs(t, err, errWrongClock)
}

func TestInterruptedUndoIsFinished(t *testing.T) {
	s := startUndoServer(t)
	var ops client.Ops
	ops.Create("/app", nil, client.CreateOptions{})
	for i := range 600 {
		ops.Create(fmt.Sprint("/app/n", i), nil, client.CreateOptions{})
	}
	_, err := s.dial().Multi(t.Context(), &ops)
	require.NoError(t, err)
	_, err = s.dial().DeleteAll(t.Context(), "/app", 200)
	require.NoError(t, err)

	change, first, err := s.undo("/app", 0, true)
	require.ErrorIs(t, err, context.Canceled)
	require.Equal(t, 601, change.Deleted)
	s.checkEverySnapshot("/app", change)
	_, rest, err := s.undo("/app", change.Last, false)
	require.NoError(t, err)
	assert.NotZero(t, rest[subtree.Created])
	assert.LessOrEqual(t, first[subtree.Created]+rest[subtree.Created], 601)
	children, _, err := s.dial().ListAll(t.Context(), "/app")
	require.NoError(t, err)
	assert.Len(t, children, 600)
}

func TestUndoOfAnACLIsNeverTakenForAChange(t *testing.T) {
	s := startUndoServer(t)
	zk := s.dial()
	_, err := zk.Create(t.Context(), "/app", nil, client.CreateOptions{})
	require.NoError(t, err)
	_, err = zk.SetACL(t.Context(), "/app", []client.ACL{wire.WorldAnyone(wire.PermRead)}, client.AnyVersion)
	require.NoError(t, err)
	change, count, err := s.undo("/app", 0, false)
	require.NoError(t, err)
	require.Equal(t, 1, count[subtree.ACLSet])
	s.checkEverySnapshot("/app", change)
}

func TestUndoBringsBackAContainerThatTheServersHaveDeleted(t *testing.T) {
	s := startUndoServer(t)
	zk := s.dial()
	_, err := zk.Multi(t.Context(), new(client.Ops).Create("/app", []byte("x"), client.CreateOptions{Mode: client.ModeContainer}).
		Create("/app/child", nil, client.CreateOptions{}))
	require.NoError(t, err)
	_, _, deleted, err := zk.GetW(t.Context(), "/app")
	require.NoError(t, err)
	require.NoError(t, zk.Delete(t.Context(), "/app/child", client.AnyVersion))
	<-deleted
	_, count, err := s.undo("/app", 0, false)
	require.NoError(t, err)
	assert.Equal(t, 2, count[subtree.Created])
}
