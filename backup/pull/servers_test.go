package pull

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// token lets a Reader copy from the servers of startServers.
var token = replica.Token{1}

// startServers starts servers that differ, and returns their client addresses.
func startServers(t *testing.T, size int, change func(*node.Options)) (addresses []string) {
	ports := processes.FreePorts(t, 3*size)
	var members []engine.Member
	for i := range size {
		members = append(members, engine.MemberAt(wire.EnsembleServer{Number: uint32(i + 1), Host: "127.0.0.1", ClientHost: "127.0.0.1",
			ElectionPort: uint16(ports[3*i]), QuorumPort: uint16(ports[3*i+1]), ClientPort: uint16(ports[3*i+2])}))
		addresses = append(addresses, fmt.Sprintf("127.0.0.1:%d", ports[3*i+2]))
	}
	for i, m := range members {
		o := node.Options{ID: m.ID, Members: slices.Clone(members), TableHash: 1, FS: vfs.NewMemory(), DataDir: "/data", SegmentBytes: 1 << 20,
			ClientAddress: addresses[i], FourLetterWords: []string{"*"}, Log: zerolog.Nop()}
		change(&o)
		n, err := node.Open(o)
		require.NoError(t, err)
		t.Cleanup(func() { _ = n.Close() })
		n.SetBackupToken(token)
	}
	for _, address := range addresses {
		remote.Close(processes.Connect(t, client.Options{Servers: []string{address}}))
	}
	return addresses
}

func TestLaggingServerSendsEveryAcknowledgedWrite(t *testing.T) {
	addresses := startServers(t, 2, func(o *node.Options) {
		o.Members[1].Voter = false
		if o.ID == 2 {
			o.Faults = &faults.Faults{Commit: 200 * time.Millisecond}
		}
	})
	ctx, writer := t.Context(), processes.Connect(t, client.Options{Servers: addresses[:1]})
	write := func() zxid.Zxid {
		stat, err := writer.Put(ctx, "/a", nil, client.CreateOptions{})
		require.NoError(t, err)
		return zxid.Zxid(stat.Mzxid)
	}
	r, err := Open(ctx, clusterAt(addresses[1:]), Options{Token: token.String()})
	require.NoError(t, err)
	defer r.Close()
	for range 2 {
		acknowledged := write()
		state, err := r.Newest(ctx)
		require.NoError(t, err)
		require.GreaterOrEqual(t, state.Zxid, acknowledged, "a single backup")

		acknowledged = write()
		head, err := r.Confirm(ctx, positionOf(state.State))
		require.NoError(t, err)
		require.GreaterOrEqual(t, head.Zxid, acknowledged, "a continuous backup")
	}
	require.Equal(t, addresses[1], r.last, "the server that lags must have answered")
}

// After a rollback, the servers' zxids are soon higher than one that they have lost.
func TestLostRecordOfAnEarlierEpochIsNoticed(t *testing.T) {
	cluster := embedded.StartCluster(t, 1)
	ctx := t.Context()
	r, err := Open(ctx, clusterAt(cluster.Addresses()), Options{})
	require.NoError(t, err)
	defer r.Close()
	before, err := r.Holdings(ctx)
	require.NoError(t, err)
	cluster.Stop(0)
	cluster.Start(0)

	head, err := r.Confirm(ctx, before.Head)
	require.NoError(t, err)
	lost := wal.Position{Zxid: before.Head.Zxid + 1000}
	require.Greater(t, head.Zxid, lost.Zxid)
	_, err = r.Confirm(ctx, lost)
	require.ErrorIs(t, err, ErrOtherHistory)
}

// balanced is a cluster that can be reached only through a balancer.
type balanced struct {
	servers []string
	choose  func(*balanced) int

	mu    sync.Mutex
	turns int
	open  []int // by server
}

const balancerAddress = "balancer.test:2181"

func (*balanced) Addresses() []string   { return []string{balancerAddress} }
func (b *balanced) Asker() remote.Asker { return remote.Asker{Dial: b.dial, Timeout: remote.AskTime} }

// Connect asks the cluster first, as a command does.
func (b *balanced) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	_, _ = b.Asker().Self(ctx, balancerAddress)
	o.Servers = b.Addresses()
	return client.Dial(ctx, o)
}

func (b *balanced) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address != balancerAddress {
		return nil, errors.New("no route")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.turns++
	i := b.choose(b)
	nc, err := client.DefaultDialer(ctx, network, b.servers[i])
	if err != nil {
		return nil, err
	}
	b.open[i]++
	return countedConn{nc, sync.OnceFunc(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.open[i]--
	})}, nil
}

type countedConn struct {
	net.Conn
	closed func()
}

func (c countedConn) Close() error {
	c.closed()
	return c.Conn.Close()
}

func TestBalancerLeadsToTheOldestLog(t *testing.T) {
	const keeper = 2 // only this server keeps its whole log
	addresses := startServers(t, 3, func(o *node.Options) {
		if o.ID != keeper+1 {
			o.SnapshotBytes, o.SnapshotsKept = 1<<20, 1
		}
	})
	ctx, writer := t.Context(), processes.Connect(t, client.Options{Servers: addresses})
	for _, address := range addresses[:keeper] {
		r, err := Open(ctx, clusterAt{address}, Options{Token: token.String()})
		require.NoError(t, err)
		processes.Eventually(t, "the server has removed the beginning of its log", func() bool {
			_, err := writer.Put(ctx, "/a", make([]byte, 300_000), client.CreateOptions{})
			require.NoError(t, err)
			has, err := r.Holdings(ctx)
			return err == nil && has.oldest() != 0
		})
		r.Close()
	}
	open := func(t *testing.T, choose func(*balanced) int) *Reader {
		r, err := Open(ctx, &balanced{servers: addresses, choose: choose, open: []int{0, 2, 5}}, Options{Token: token.String()})
		require.NoError(t, err)
		t.Cleanup(r.Close)
		return r
	}

	random := rand.New(rand.NewPCG(1, 2))
	for name, choose := range map[string]func(*balanced) int{
		"in turns":           func(b *balanced) int { return b.turns % 3 },
		"at random":          func(*balanced) int { return random.IntN(3) },
		"fewest connections": func(b *balanced) int { return slices.Index(b.open, slices.Min(b.open)) },
	} {
		t.Run(name, func(t *testing.T) {
			has, err := open(t, choose).HoldingsSince(ctx, time.Time{})
			require.NoError(t, err)
			require.Zero(t, has.oldest())
			require.Zero(t, has.Unasked)

			raw, err := open(t, choose).ReadLog(ctx, wal.Position{})
			require.NoError(t, err)
			require.NotEmpty(t, raw)
		})
	}

	t.Run("never to the oldest", func(t *testing.T) {
		r := open(t, func(b *balanced) int { return b.turns % keeper })
		has, err := r.HoldingsSince(ctx, time.Time{})
		require.NoError(t, err)
		require.Equal(t, 1, has.Unasked)
		same, err := r.holdings(ctx, r.current)
		require.NoError(t, err)
		require.Equal(t, has.oldest(), same.oldest(), "the Reader must stay with the server that has told it")
	})
}
