package server

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/follower"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestStandaloneServerNeedsAToken: a standalone ZooKeeper keeps the ports in its server line closed, so operators do not guard them.
func TestStandaloneServerNeedsAToken(t *testing.T) {
	t.Setenv(TokenVariable, "")
	for name, test := range map[string]struct {
		setting    string
		getsZnodes bool
	}{
		"by default":            {"", false},
		"with joinWithoutToken": {"joinWithoutToken=true\n", true},
	} {
		t.Run(name, func(t *testing.T) {
			address := startReachableStandalone(t, test.setting)
			session := processes.Connect(t, client.Options{Servers: []string{address}})
			_, err := session.Create(t.Context(), "/secret", nil, client.CreateOptions{})
			require.NoError(t, err)

			data := filepath.Join(t.TempDir(), "follower")
			copied, err := follower.Start(t.Context(), follower.Request{Cluster: clusterAt{address}, Data: data, Errors: io.Discard})
			if test.getsZnodes {
				require.NoError(t, err)
				require.True(t, holdsZnode(copied.Node, "/secret"))
				require.NoError(t, copied.Close())
				return
			}
			require.ErrorContains(t, err, "could not invite its follower")
			stored, err := disk.Read(vfs.OS{}, data, false)
			require.NoError(t, err)
			require.Zero(t, stored.Zxid, "the follower has stored transactions")
		})
	}
}

func TestOnlyAnOpenStandaloneServerWarnsOfItsPorts(t *testing.T) {
	t.Chdir(t.TempDir())
	for setting, warns := range map[string]bool{"": false, "joinWithoutToken=true": true, "standaloneEnabled=false": true} {
		p := resolveZooCfg(t, "dataDir=data\nserver.1=127.0.0.1:2888:3888\nquorumListenOnAllIPs=true\n"+setting)
		var log strings.Builder
		_, err := newProcess(p).loadNodeOptions(zerolog.New(&log))
		require.NoError(t, err)
		require.Equal(t, warns, strings.Contains(log.String(), "any program"), setting)
	}
}

// electionRecorder is the handler of a transport that opens no link.
type electionRecorder struct {
	peer.Handler
	messages atomic.Int64
	refusals atomic.Int64 // for lack of a token
}

func (r *electionRecorder) ElectionMessage(*election.Message) { r.messages.Add(1) }
func (r *electionRecorder) OnConnectionRefused(zxid.ServerID) {}

func (r *electionRecorder) OnPeerHello(h peer.Hello) {
	if h.Refused != nil && strings.Contains(h.Refused.Error(), "has no token") {
		r.refusals.Add(1)
	}
}

func TestReturnConnectionNeedsAToken(t *testing.T) {
	for setting, getsMessages := range map[string]bool{"": false, "joinWithoutToken=true\n": true} {
		address := startReachableStandalone(t, setting)
		processes.Connect(t, client.Options{Servers: []string{address}})
		self, err := clusterAt{address}.Asker().Self(t.Context(), address)
		require.NoError(t, err)
		var got electionRecorder
		caller, err := peer.Start(peer.Options{
			Self:        replica.FirstTransientID,
			Incarnation: [16]byte{1},
			ServerLine:  fmt.Sprintf("server.%d=127.0.0.1:1:2", replica.FirstTransientID),
			CallsOnly:   true,
			Peers:       []addressing.Contact{{ID: 1, Addresses: []addressing.PeerAddresses{{ElectionAddress: self.Ensemble()[0].ElectionAddress()}}}},
			Handler:     &got,
		})
		require.NoError(t, err)
		processes.Eventually(t, "the caller gets a message, or is refused again and again", func() bool {
			return got.messages.Load() > 0 || got.refusals.Load() >= 5
		})
		require.NoError(t, caller.Close())
		require.Equal(t, getsMessages, got.messages.Load() > 0, setting)
	}
}

// startReachableStandalone starts a server whose zoo.cfg opens its ports to other machines, and returns its address for clients.
func startReachableStandalone(t *testing.T, setting string) string {
	t.Helper()
	// With no operators, a follower on this machine cannot invite itself, just like one on another machine.
	p, err := Resolve(writeOneLine(t, t.TempDir(), "127.0.0.1", "quorumListenOnAllIPs=true\noperators=\n"+setting))
	require.NoError(t, err)
	// The file has already decided who may join, so the test can keep the ports on loopback.
	p.Config.ElectionAddress, p.Config.LeaderAddress = p.ownRow().ElectionAddress(), p.ownRow().LeaderAddress()

	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := runServerOnce(ctx, newProcess(p), zerolog.Nop()); err != nil {
			t.Errorf("the server stopped: %v", err)
		}
	})
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
	processes.Eventually(t, "the server is ready", func() bool { return t.Failed() || reportsAMode(p.clientAddress()) })
	if t.Failed() {
		t.FailNow()
	}
	return p.clientAddress()
}

func holdsZnode(n *node.Node, path string) (exists bool) {
	n.WithStateLocked(func(s *replica.State) { _, exists = s.Tree.Subtree(path) })
	return exists
}
