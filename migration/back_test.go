package migration

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestFailedHandOver checks that the cluster serves clients again, with all its data, if a ZooKeeper server does
// not get the last transactions.
func TestFailedHandOver(t *testing.T) {
	from := copierFor(t, embedded.Start(t))
	clusterClient, err := from.dial(t.Context())
	require.NoError(t, err)
	_, err = clusterClient.Create(t.Context(), "/kept", nil, client.CreateOptions{})
	require.NoError(t, err)
	acl := wire.NewACLs(wire.WorldAnyone(wire.PermAll))
	leader := &learner.Leader{Log: t.Logf,
		Ensemble: []wire.EnsembleServer{{Number: 1, Host: "h", QuorumPort: 1, ElectionPort: 2}},
		Copy: func(to io.Writer, joined func(int64)) error { // no transactions follow
			joined(1)
			_, err := zookeeper.WriteTree(to, &zookeeper.Contents{Sessions: func(func(*wire.MirrorSession) bool) {},
				Nodes: func(yield func(*wire.MirrorNode) bool) { yield(&wire.MirrorNode{Path: []byte("/"), ACL: acl}) }})
			return err
		}}
	leader.Begin(1)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	served, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() { leader.Serve(served, listener) })
	defer all.Wait()
	defer stop()
	follower := &learner.Learner{Leaders: []string{listener.Addr().String()}, Dialer: new(net.Dialer).DialContext,
		Number: 1, Timeout: time.Minute}
	go func() { _ = follower.Follow(served, 0, NewFeed(io.Discard)) }()

	ctx, cancel := context.WithCancel(t.Context())
	back := HandOver{From: from, To: leader, Log: func(format string, args ...any) {
		if t.Logf(format, args...); strings.Contains(format, "turning clients away now") {
			cancel()
		}
	}}
	err = back.Run(ctx)
	if err == nil || !strings.Contains(err.Error(), "ZooKeeper server 1 does not have transaction") {
		t.Errorf("got %v", err)
	}
	for err = client.ErrConnectionLoss; errors.Is(err, client.ErrConnectionLoss); { // the cluster has closed the connection
		_, err = clusterClient.Set(t.Context(), "/kept", nil, client.AnyVersion)
	}
	if err != nil {
		t.Errorf("a write after the failed hand-over: %v", err)
	}
}

// TestInterruptedHandOver checks that after a killed hand-over, the next one lets the cluster serve clients while the
// ZooKeeper servers get new copies.
func TestInterruptedHandOver(t *testing.T) {
	address := embedded.Start(t)
	from := copierFor(t, address)
	_, err := from.do(&wire.MirrorRequest{Step: wire.MirrorHandOver})
	require.NoError(t, err)
	leader := &learner.Leader{Log: t.Logf, Ensemble: []wire.EnsembleServer{{Number: 1}}} // which never follows
	leader.Begin(1)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- (&HandOver{From: from, To: leader, Log: t.Logf}).Run(ctx) }()
	clusterClient, err := client.Dial(t.Context(), client.Options{Servers: []string{address}})
	if err == nil {
		_, err = clusterClient.Create(t.Context(), "/served", nil, client.CreateOptions{})
	}
	assert.NoError(t, err)
	if cancel(); <-ended == nil {
		t.Error("the hand-over succeeded without a ZooKeeper server")
	}
}

// TestAnnouncement checks that clients that use Curator get the addresses of the ZooKeeper servers once.
func TestAnnouncement(t *testing.T) {
	read := func(text string) []wire.EnsembleServer {
		servers, err := wire.ParseEnsemble(text)
		require.NoError(t, err)
		return servers
	}
	members := read("server.1=new1:2888:3888;new1:2181")
	ensemble := read("server.1=zk1:2888:3888;2181\nserver.2=zk2:2888:3888;0.0.0.0:2181\nserver.3=zk3:2888:3888;[::1]:2181")
	lines := announcement(members, ensemble)
	announced := read(strings.Join(lines, "\n"))
	if len(announced) != len(ensemble) {
		t.Fatalf("got %q", lines)
	}
	for i := range ensemble {
		if got, want := announced[i].ClientAddress(), ensemble[i].ClientAddress(); got != want || !announced[i].Observer {
			t.Errorf("got %s, want an observer with the client address %s", lines[i], want)
		}
	}
	if again := announcement(append(members, announced...), ensemble); again != nil {
		t.Errorf("the second run announces %q", again)
	}
}
