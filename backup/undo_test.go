package backup

import (
	"context"
	"fmt"
	"path/filepath"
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

// undo interrupts the undo after its first transaction, if the argument says so.
func (s *undoServer) undo(path string, z zxid.Zxid, interrupt bool) (*Change, map[subtree.Action]int, error) {
	u := &Undo{Path: path, Zxid: z, Source: s.data, Report: func(text string) { s.Log(text) }}
	defer u.Close()
	change, err := u.Find(s.Context(), s.to)
	require.NoError(s, err)
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	count, _, err := u.Run(ctx, false, func(subtree.Action, string) {
		if interrupt {
			cancel()
		}
	})
	return change, count, err
}

// checkEverySnapshot checks that the wanted change is found wherever the last snapshot was taken, and that a log which
// begins there yields no other change, or says that it may be incomplete.
func (s *undoServer) checkEverySnapshot(path string, want *Change) {
	pasts, err := pastsIn(s.data)
	require.NoError(s, err)
	whole := pasts[len(pasts)-1]
	end, err := Load(s.data, time.Time{})
	require.NoError(s, err)
	for z := zxid.New(end.Zxid.Epoch(), 1); z <= end.Zxid; z++ {
		late := past{base: z, records: whole.records, load: func() (*replica.State, error) {
			state, err := loadAt(s.data, moment{zxid: z})
			return state.State, err
		}}
		u := &Undo{Path: path}
		found, err := u.search(eachPast(late, whole))
		require.NoError(s, err)
		require.NoError(s, u.checkFound(found), z)
		assert.Equal(s, want.First, found.change.First, z)
		assert.Equal(s, want.Last, found.change.Last, z)

		found, err = u.search(eachPast(late))
		require.NoError(s, err)
		if u.checkFound(found) == nil {
			assert.Equal(s, want.Last, found.change.Last, z)
			assert.True(s, found.change.First.Zxid == want.First.Zxid || found.change.MayBeOlder, z)
		}
	}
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
	_, rest, err := s.undo("/app", change.Last.Zxid, false)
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
