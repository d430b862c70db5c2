package replace

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// runUntil handles the events of an idle stand-in.
func (s *server) runUntil(t *testing.T, what string, done func() bool) {
	t.Helper()
	timeout := time.After(time.Minute)
	for !done() {
		select {
		case event := <-s.links.events:
			event(s)
		case <-timeout:
			t.Fatalf("not in time: %s", what)
		}
	}
}

// closesLinkWithin lets time pass for an idle stand-in, whose limit for silence is 5 s.
func (s *server) closesLinkWithin(d time.Duration) bool {
	for range len(s.links.events) {
		(<-s.links.events)(s)
	}
	var log bytes.Buffer
	s.Log = zerolog.New(&log)
	for range d / tickEvery {
		s.closeSilentLinks()
	}
	return log.Len() > 0
}

// linkedStandIn returns an idle stand-in, and its link to server 1, which sends nothing.
func linkedStandIn(t *testing.T) (*server, zab.LinkID) {
	srv := idleStandIn(t)
	srv.state = newState(tree.NewLoader().Tree())
	at := addressing.PeerAddresses{
		ElectionAddress: srv.ensemble.Network.ServerListener.Addr().String(),
		LeaderAddress:   srv.ensemble.Network.LeaderListener.Addr().String(),
	}
	network := peer.Options{Self: 1, Peers: []addressing.Contact{{ID: standInID, Addresses: []addressing.PeerAddresses{at}}}}
	other := &links{}
	require.NoError(t, other.open(&Ensemble{Network: network}, nil))
	t.Cleanup(func() { _ = other.close() })
	other.transport.Dial(standInID)
	srv.runUntil(t, "the link is up", func() bool { return srv.links.linked[1] != 0 })
	return srv, srv.links.linked[1]
}

func TestOnlyASilentLinkIsClosed(t *testing.T) {
	srv, link := linkedStandIn(t)
	for range 3 {
		srv.links.OnMessages(link, []*zab.Message{{Kind: statusKind, Payload: []byte("{}")}})
		require.False(t, srv.closesLinkWithin(4*time.Second))
	}
	require.Len(t, srv.core.Situation().Replaced, 2)
	require.True(t, srv.closesLinkWithin(2*time.Second))
	srv.runUntil(t, "server 1 is missing", func() bool { return len(srv.core.Situation().Replaced) == 1 })
	require.Empty(t, srv.links.linked)
}

func TestCopyIsBoundedByItsProgress(t *testing.T) {
	srv, link := linkedStandIn(t)
	srv.busy = srv.links.requestHistory(&standin.Work{Copy: 1}, 0)
	require.True(t, srv.busy)
	for range 3 {
		srv.links.OnMessages(link, []*zab.Message{{Kind: zab.Arriving}})
		require.False(t, srv.closesLinkWithin(4*time.Second))
	}
	require.True(t, srv.closesLinkWithin(2*time.Second))
	srv.runUntil(t, "the copy has failed", func() bool { return !srv.busy })
}

// slowFile calls pause before each read and write.
type slowFile struct {
	vfs.File
	pause func()
}

func (f slowFile) ReadAt(p []byte, at int64) (int, error) {
	f.pause()
	return f.File.ReadAt(p, at)
}

func (f slowFile) WriteAt(p []byte, at int64) (int, error) {
	f.pause()
	return f.File.WriteAt(p, at)
}

// TestOwnSlowDiskClosesNoLink: otherwise, a large history would be copied again and again.
func TestOwnSlowDiskClosesNoLink(t *testing.T) {
	srv, link := linkedStandIn(t)
	srv.DataDirs = stoppedZooKeeper(t, vfs.OS{}, "3.9.6").DataDirs
	require.True(t, srv.links.requestHistory(&standin.Work{Copy: 1}, 0))
	sink, err := srv.links.SnapshotBegin(link, 0, 0)
	require.NoError(t, err)
	file := sink.(*incoming).draft
	pauses := 0
	file.File = slowFile{file.File, func() {
		pauses++
		require.False(t, srv.closesLinkWithin(time.Minute))
	}}
	_, err = sink.Write([]byte("not a snapshot"))
	require.NoError(t, err)
	require.Error(t, sink.Finish())
	require.Greater(t, pauses, 1)
	require.True(t, srv.closesLinkWithin(time.Minute))
}

// TestRestartedZooKeeperEndsItsDeadConnection: with the lower number, it can only ask this server to connect again.
func TestRestartedZooKeeperEndsItsDeadConnection(t *testing.T) {
	srv := idleStandIn(t)
	own, dead := net.Pipe()
	srv.background.Go(func() { srv.elections.exchange(own, 1) })
	go func() { _, _ = io.Copy(io.Discard, dead) }()
	_, err := dead.Write(encode(standin.Vote{State: standin.VoteFollowing, Leader: 3}))
	require.NoError(t, err)
	srv.runUntil(t, "it has voted", func() bool { return srv.elections.isZooKeeper(1) })

	restarted, err := net.Dial("tcp", srv.ensemble.Network.ServerListener.Addr().String())
	require.NoError(t, err)
	defer restarted.Close()
	_, err = restarted.Write(wire.AppendLong(nil, 1))
	require.NoError(t, err)
	srv.runUntil(t, "the dead connection has ended", func() bool { return !srv.elections.isZooKeeper(1) })
}
