package pull

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// clusterAt is a cluster without TLS or logins.
type clusterAt []string

func (c clusterAt) Addresses() []string { return c }
func (clusterAt) Asker() remote.Asker   { return remote.Asker{Timeout: remote.AskTime} }
func (c clusterAt) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}

func TestReadsTheCommittedState(t *testing.T) {
	ctx, c := t.Context(), clusterAt{embedded.Start(t)}
	zk := processes.Connect(t, client.Options{Servers: c})
	for _, path := range []string{"/a", "/b", "/c"} { // each needs a piece of its own
		_, err := zk.Create(ctx, path, make([]byte, pieceBytes), client.CreateOptions{})
		require.NoError(t, err)
	}
	r, err := Open(ctx, c, Options{Lease: true})
	require.NoError(t, err)
	defer r.Close()
	has, err := r.HoldingsSince(ctx, time.Now().Add(-time.Hour))
	require.NoError(t, err)
	state, err := r.State(ctx, has.Snapshots[0])
	require.NoError(t, err)
	require.NoError(t, r.Records(ctx, wal.Position{Zxid: state.Zxid, Chain: state.Chain}, has.Head.Zxid, func(records []record.Record) error {
		for _, next := range records {
			state.Apply(next, nil)
		}
		return nil
	}))
	require.Equal(t, has.Head, wal.Position{Zxid: state.Zxid, Chain: state.Chain})
	require.True(t, state.Tree.Lives("/c", 0))

	_, err = r.Confirm(ctx, has.Head)
	require.NoError(t, err)
	for _, other := range []wal.Position{{Zxid: has.Head.Zxid}, {Zxid: has.Head.Zxid - 1}, {Zxid: has.Head.Zxid + 1000}} {
		_, err = r.Confirm(ctx, other)
		require.ErrorIs(t, err, ErrOtherHistory, other)
	}
	_, err = r.State(ctx, Snapshot{Zxid: 5, Bytes: 1000})
	require.ErrorIs(t, err, ErrRemoved)
}

func TestDecodeRefusesWhatDoesNotContinue(t *testing.T) {
	good := record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil)
	_, records, err := decode(s2.Encode(nil, good), wal.Position{})
	require.NoError(t, err)
	require.Len(t, records, 1)
	_, _, err = decode(s2.Encode(nil, good), wal.Position{Chain: 1})
	require.ErrorIs(t, err, ErrOtherHistory)
	for _, data := range [][]byte{nil, good, s2.Encode(nil, nil), s2.Encode(nil, good[1:]), {0xff, 0xff, 0xff, 0xff, 7}} {
		_, _, err = decode(data, wal.Position{})
		require.ErrorIs(t, err, client.ErrProtocol)
	}
}

func TestTailOutlivesTheServers(t *testing.T) {
	cluster := embedded.StartCluster(t, 1)
	ctx, c := t.Context(), clusterAt(cluster.Addresses())
	r, err := Open(ctx, c, Options{})
	require.NoError(t, err)
	defer r.Close()
	has, err := r.Holdings(ctx)
	require.NoError(t, err)

	var tail Tail
	var last atomic.Int64
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	running.Go(func() { tail.Run(ctx, r, has.Head, func(p wal.Position) { last.Store(int64(p.Zxid)) }) })
	zk := processes.Connect(t, client.Options{Servers: c})
	for range 20 {
		stat, err := zk.Put(ctx, "/a", nil, client.CreateOptions{})
		require.NoError(t, err)
		processes.Eventually(t, "the write has arrived", func() bool { return last.Load() >= stat.Mzxid })
	}
	remote.Close(zk)
	cluster.Stop(0)

	all, err := record.DecodeAll(tail.Read(has.Head), nil)
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(all), 20)
	for i, after := range all[:len(all)-1] {
		require.Nil(t, tail.Read(wal.Position{Zxid: after.Zxid, Chain: ^after.Chain}), "another history")
		rest, err := record.DecodeAll(tail.Read(endOf(after)), nil)
		require.NoError(t, err)
		require.Equal(t, all[i+1], rest[0])
	}
}
