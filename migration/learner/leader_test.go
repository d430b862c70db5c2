package learner

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// recorder is a Receiver that describes everything it receives.
type recorder struct{ lines chan string }

func (n recorder) record(format string, args ...any) error {
	n.lines <- fmt.Sprintf(format, args...)
	return nil
}
func (n recorder) Begin() error { return n.record("begin") }
func (n recorder) Session(s *wire.MirrorSession) error {
	return n.record("session %x of %d ms", s.ID, s.TimeoutMs)
}
func (n recorder) Node(z *wire.MirrorNode) error {
	return n.record("%s=%s by %x", z.Path, z.Data, z.Owner)
}
func (n recorder) Copied(zxid int64) error                    { return n.record("copied %x", zxid) }
func (n recorder) Transaction(zxid int64, entry []byte) error { return n.record("%x: %s", zxid, entry) }
func (n recorder) Flush() error                               { return nil }

const copiedZxid = 3<<32 | 7 // the last transaction in testLeader's copies

func testLeader(t *testing.T) *Leader {
	var leader *Leader
	leader = &Leader{Log: t.Logf,
		Ensemble: []wire.EnsembleServer{{Number: 5, Host: "h", QuorumPort: 1, ElectionPort: 2}},
		Copy: func(to io.Writer, joined func(int64)) error {
			acl := wire.NewACLs(wire.WorldAnyone(wire.PermAll))
			_, err := zookeeper.WriteTree(to, &zookeeper.Contents{
				Sessions: func(yield func(*wire.MirrorSession) bool) {
					yield(&wire.MirrorSession{ID: 0x99, TimeoutMs: 4000})
				},
				Nodes: func(yield func(*wire.MirrorNode) bool) {
					_ = yield(&wire.MirrorNode{Path: []byte("/"), ACL: acl}) &&
						yield(&wire.MirrorNode{Path: []byte("/a"), Data: []byte("x"), ACL: acl,
							Kind: wire.NodeEphemeral, Owner: 0x99})
				}})
			joined(leader.Last())
			return err
		}}
	leader.Begin(copiedZxid)
	return leader
}

// TestLearnerFollowsLeader connects a Learner to a Leader, and checks that it gets a new copy when it reconnects.
func TestLearnerFollowsLeader(t *testing.T) {
	leader := testLeader(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dir := t.TempDir()
	request := certificates.Request{File: "server.pem", Name: "server", Hosts: []string{"127.0.0.1"}}
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{request}))
	keys, err := certificates.New(certificates.Options{Certificate: filepath.Join(dir, "server.pem"),
		Trusted: filepath.Join(dir, certificates.AuthorityFile), ClientAuth: tls.RequireAndVerifyClientCert})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	all.Go(func() { leader.Serve(ctx, keys.Listener(listener, false)) })
	got := recorder{make(chan string, 100)}
	follower := &Learner{Leaders: []string{listener.Addr().String()}, Dialer: keys.Dial, Number: 5, Timeout: time.Minute}
	followed := make(chan error, 2)
	follow := func(last int64) { followed <- follower.Follow(ctx, last, got) }
	go follow(0)
	expect := func(lines ...string) {
		t.Helper()
		for _, want := range lines {
			select {
			case line := <-got.lines:
				if line != want {
					t.Fatalf("got %q, want %q", line, want)
				}
			case <-time.After(30 * time.Second):
				t.Fatalf("%q does not arrive", want)
			}
		}
	}
	expect("begin", "session 99 of 4000 ms", "/= by 0", "/a=x by 99", "copied 300000007")
	leader.Broadcast(copiedZxid+1, []byte("one"), 0)
	leader.Broadcast(copiedZxid+2, []byte("two"), 0)
	expect("300000008: one", "300000009: two")

	leader.Broadcast(4<<32, []byte("new epoch"), 0)
	if err := <-followed; err == nil {
		t.Error("the learner still follows in a new epoch")
	}
	go follow(copiedZxid + 2)
	expect("begin")
	stop()
	<-followed
	all.Wait()
}

// TestAppliedTransactions plays a ZooKeeper server. It counts as up to date when it reports a session, and while the
// cluster hands over, it gets no later transactions.
func TestAppliedTransactions(t *testing.T) {
	leader := testLeader(t)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var all sync.WaitGroup
	defer all.Wait()
	defer stop()
	all.Go(func() { leader.Serve(ctx, listener) })
	observer, err := (&Learner{Dialer: new(net.Dialer).DialContext, Timeout: time.Minute}).Converse(ctx, listener.Addr().String())
	require.NoError(t, err)
	send := func(p packet) {
		t.Helper()
		require.NoError(t, observer.send(p))
	}
	receive := func(want zookeeper.PacketKind) {
		t.Helper()
		if p, err := observer.expect(want); err != nil {
			t.Fatalf("got %+v, %v, want a packet of kind %d", p, err, want)
		}
	}
	send(packet{Kind: zookeeper.ObserverInfo, Data: zookeeper.LearnerInfo(5)})
	receive(zookeeper.LeaderInfo)
	send(packet{Kind: zookeeper.AckEpoch})
	receive(zookeeper.Snapshot)
	require.NoError(t, zookeeper.ReadSentTree(observer.r, recorder{make(chan string, 100)}, io.Discard))
	receive(zookeeper.NewLeader)
	send(packet{Kind: zookeeper.Acknowledge})
	receive(zookeeper.UpToDate)

	report := func(sessions ...int64) { // in the answer to a ping
		t.Helper()
		receive(zookeeper.Ping)
		data := []byte{}
		for _, s := range sessions {
			data = wire.AppendInt(wire.AppendLong(data, s), 1000)
		}
		send(packet{Kind: zookeeper.Ping, Data: data})
	}
	expect := func(want string) {
		t.Helper()
		for {
			p, err := observer.Receive()
			switch {
			case err != nil || p.Kind != zookeeper.Ping && string(p.Data) != want:
				t.Fatalf("got %+v, %v, want transaction %q", p, err, want)
			case p.Kind != zookeeper.Ping:
				return
			}
		}
	}
	leader.Broadcast(copiedZxid+1, []byte("one"), 0)
	expect("one")
	report()
	if len(leader.Missing(copiedZxid+1)) != 1 {
		t.Error("a server counts before it has applied a transaction")
	}
	report(1 << 56) // from ZooKeeper
	for range 100 {
		if len(leader.Missing(copiedZxid+1)) > 0 {
			report(copiedZxid + 1)
		}
	}
	if len(leader.Missing(copiedZxid+1)) != 0 || len(leader.Missing(copiedZxid+2)) != 1 {
		t.Errorf("missing: %v, %v", leader.Missing(copiedZxid+1), leader.Missing(copiedZxid+2))
	}

	leader.Broadcast(copiedZxid+2, []byte("two"), copiedZxid+2)
	leader.Broadcast(copiedZxid+3, []byte("three"), copiedZxid+2)
	expect("two")
	for range 3 {
		report()
	}
	leader.Broadcast(copiedZxid+4, []byte("four"), 0)
	expect("three")
	expect("four")
}
