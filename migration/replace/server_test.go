package replace

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// idleStandIn returns a stand-in that replaces server 2 of three. Its loop does not run, so the test has to run its events.
func idleStandIn(t *testing.T) *server {
	t.Helper()
	srv := &server{Options: &Options{Data: t.TempDir(), Log: zerolog.Nop()}, ensemble: &Ensemble{Tick: time.Second},
		began: time.Now()}
	srv.Disk.Server = standInID
	for n := range 3 {
		srv.ensemble.Members = append(srv.ensemble.Members, zab.Member{ID: zxid.ServerID(n + 1), Voter: true, Vote: quorum.Vote{Weight: 1}})
	}
	silent := addressing.PeerAddresses{ElectionAddress: listen(t).Addr().String(), LeaderAddress: listen(t).Addr().String()}
	srv.ensemble.Network = peer.Options{Self: standInID, Log: srv.Log, ServerListener: listen(t), LeaderListener: listen(t),
		Peers: []addressing.Contact{{ID: 1, Addresses: []addressing.PeerAddresses{silent}}}}
	srv.core = standin.New(standin.Options{Self: standInID, Members: srv.ensemble.Members}, standin.Disk{})
	srv.ctx, srv.stop = context.WithCancel(t.Context())
	require.NoError(t, srv.open())
	t.Cleanup(func() { _ = srv.close() })
	return srv
}

// follow lets the stand-in follow server 1, a ZooKeeper.
func (s *server) follow(t *testing.T) (attempt uint64) {
	t.Helper()
	s.core.HearVote(1, standin.Vote{State: standin.VoteLeading, Leader: 1})
	target := s.core.Target()
	for _, kind := range []standin.PacketKind{standin.LeaderInfo, standin.Diff, standin.NewLeader, standin.UpToDate} {
		s.core.Receive(target.Attempt, standin.Packet{Kind: kind, Zxid: 1 << 32})
		for s.core.Work() != nil {
			s.core.Done(0)
		}
	}
	s.following = &following{target: target, packets: make(chan []standin.Packet, 10), stop: func() {}}
	if s.followLeader(); s.leader != 1 {
		t.Fatalf("its leader is server %d", s.leader)
	}
	return target.Attempt
}

// TestWaitingIsReportedRegularly: systemd ends a server that reports nothing for a while.
func TestWaitingIsReportedRegularly(t *testing.T) {
	s := idleStandIn(t)
	var log bytes.Buffer
	var messages []string
	s.Log, s.ensemble.Waiting = zerolog.New(&log), func(text string) { messages = append(messages, text) }
	for range 3 {
		s.lastReportAt = time.Time{}
		s.reportSituation()
	}
	if len(messages) != 3 || messages[0] != messages[2] || strings.Count(log.String(), "\n") != 1 {
		t.Errorf("it says %q, and logs %s", messages, &log)
	}
}

// TestMemberMismatchEndsOnlyANewServer: the ensemble needs a server that follows, whatever others have in their zoo.cfg.
func TestMemberMismatchEndsOnlyANewServer(t *testing.T) {
	differs := errors.New("server 3 has another address there")
	addressMismatch := &replica.MisconfiguredError{Err: errors.New("known as a")}
	hello := &peer.Hello{Server: 1, Dialled: true, TableHash: 5}
	for name, c := range map[string]struct{ follows, changed, ends bool }{
		"a server that has just started": {ends: true},
		"a follower":                     {follows: true},
		"after a change of the members":  {changed: true},
	} {
		srv := idleStandIn(t)
		srv.ensemble.TableDiffers = func(zxid.ServerID, string) error { return differs }
		if c.follows {
			srv.follow(t)
		}
		if c.changed {
			srv.compareMembers("version=100000002")
		}
		if _, err := srv.links.greet(hello); !errors.Is(err, differs) {
			t.Errorf("%s accepts the other one: %v", name, err)
		}
		(<-srv.links.events)(srv)
		if ends := len(srv.links.failed) > 0; ends != c.ends {
			t.Errorf("%s ends: %t", name, ends)
		}
	}
	srv := idleStandIn(t)
	srv.ensemble.TableDiffers = func(zxid.ServerID, string) error { return addressMismatch }
	attempt, stayed := srv.follow(t), false
	if _, err := srv.links.greet(hello); err != nil {
		t.Errorf("it refuses a server that knows it by another address: %v", err)
	}
	srv.links.post(func(srv *server) {
		stayed = true
		srv.core.Disconnected(attempt)
	})
	if err := srv.run(t.Context()); !errors.Is(err, addressMismatch) || !stayed {
		t.Errorf("it ends with %v; before, it has lost its leader: %t", err, stayed)
	}
}

// TestLeaveZooKeepersAlone: they log a warning for each connection that they do not understand.
func TestLeaveZooKeepersAlone(t *testing.T) {
	s := idleStandIn(t)
	for _, runsZooKeeper := range []bool{true, false} {
		s.links.lastDialAt = time.Time{}
		s.links.dial(func(zxid.ServerID) bool { return runsZooKeeper })
		if got := s.links.transport.Peers(); (len(got) == 0) != runsZooKeeper {
			t.Errorf("server 1 runs ZooKeeper: %t; connecting to %v", runsZooKeeper, got)
		}
	}
}

// TestWaitingServerOnlyAsksForVotes: a server that waits for a majority finds out who runs ZooKeeper, but takes no part in the ensemble.
func TestWaitingServerOnlyAsksForVotes(t *testing.T) {
	srv := idleStandIn(t)
	own, other := net.Pipe()
	defer func() { _ = other.Close() }()
	srv.background.Go(func() { srv.elections.exchange(own, 1) })
	go func() { _, _ = io.Copy(io.Discard, other) }()
	_, err := other.Write(encode(standin.Vote{State: standin.VoteLeading, Leader: 1, Round: 1}))
	require.NoError(t, err)
	for !srv.elections.isZooKeeper(1) {
		(<-srv.links.events)(srv)
	}
	if target := srv.core.Target(); target.Server != 0 {
		t.Errorf("it joins server %d", target.Server)
	}
}

// TestRefusalReasonIsKept: the reason for which a server was refused stays until it is accepted.
func TestRefusalReasonIsKept(t *testing.T) {
	srv := idleStandIn(t)
	for _, h := range []peer.Hello{{Server: 1}, {Server: 1, Refused: refusal.Errorf("other rows")}, {Server: 1}} {
		srv.links.OnPeerHello(h)
	}
	for !strings.Contains(srv.links.problems[1].text, "other rows") {
		(<-srv.links.events)(srv)
	}
	for len(srv.links.events) > 0 {
		(<-srv.links.events)(srv)
	}
	if got := srv.links.problems[1].text; got != "was refused: other rows" {
		t.Errorf("server 1 %s", got)
	}
	srv.links.LinkUp(1, 1, zab.Incarnation{})
	for srv.links.linked[1] == 0 {
		(<-srv.links.events)(srv)
	}
	if got := srv.links.problems[1].text; got != "" {
		t.Errorf("a connected server %s", got)
	}
}

// TestSlowBorrower: writes wait while the tree is being sent, so the sending must stop when the server stops lending its history.
func TestSlowBorrower(t *testing.T) {
	srv := idleStandIn(t)
	srv.state = newState(tree.NewLoader().Tree())
	own, other := net.Pipe()
	defer func() { _ = other.Close() }()
	b := &borrower{learner.Answer(own, time.Minute), make(chan standin.Send, 1)}
	srv.borrowers[1] = b
	ended := make(chan struct{})
	srv.background.Go(func() { b.send(srv, ended) })
	defer close(ended)
	b.sends <- standin.Send{Link: 1, Copy: true}
	_, err := other.Read(make([]byte, 1))
	require.NoError(t, err)
	srv.core.ReceiveFrom(1, standin.Packet{}) // it lends nothing
	srv.lend()
	if _, err := other.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Fatalf("it continues to send: %v", err)
	}
	srv.historyMu.Lock()
	srv.historyMu.Unlock() //nolint:staticcheck // it only has to return
}

// TestMembersAreLent: a ZooKeeper with reconfigEnabled keeps the members in a znode, which it must get back.
func TestMembersAreLent(t *testing.T) {
	s := idleStandIn(t)
	s.state, s.members = newState(tree.NewLoader().Tree()), "server.1=a:1:2:participant;0.0.0.0:3\nversion=0"
	var sent bytes.Buffer
	_, err := zookeeper.WriteTree(&sent, s.contents())
	require.NoError(t, err)
	got := newReader(s.Log)
	if err := zookeeper.ReadTree(&sent, got); err != nil || got.members != s.members {
		t.Errorf("it gets %q, %v", got.members, err)
	}
}

// TestReadsOnce: when the last leader has stopped, a server that gets another address continues with what it has in memory.
func TestReadsOnce(t *testing.T) {
	options := stoppedZooKeeper(t, vfs.OS{}, "3.9.6")
	options.Disk.Server = standInID
	_, found, err := options.load()
	require.NoError(t, err)
	const otherID = 3
	addressMismatch := &replica.MisconfiguredError{Err: errors.New("known as a")}
	network := func(self, to zxid.ServerID, own, others []net.Listener) peer.Options {
		at := addressing.PeerAddresses{ElectionAddress: others[0].Addr().String(), LeaderAddress: others[1].Addr().String()}
		return peer.Options{Self: self, TableHash: uint64(self), Log: zerolog.Nop(), ServerListener: own[0], LeaderListener: own[1],
			Peers: []addressing.Contact{{ID: to, Addresses: []addressing.PeerAddresses{at}}}}
	}
	here, there := []net.Listener{listen(t), listen(t)}, []net.Listener{listen(t), listen(t)}
	other := &links{}
	agrees := func(zxid.ServerID, string) error { return nil }
	require.NoError(t, other.open(&Ensemble{Network: network(otherID, standInID, there, here), TableDiffers: agrees}, nil))
	defer func() { _ = other.close() }()
	e := &Ensemble{Tick: time.Second, Leader: func(zxid.ServerID) {}, Network: network(standInID, otherID, here, there),
		TableDiffers: func(zxid.ServerID, string) error { return addressMismatch }}
	if err := options.Ensemble(t.Context(), e); !errors.Is(err, addressMismatch) {
		t.Fatalf("it ends with %v", err)
	}
	require.NoError(t, os.RemoveAll(folder(options.Data)))
	again := &server{Options: options, ensemble: &Ensemble{}}
	if d, err := again.read(); err != nil || d.Last != zxid.Zxid(found.Zxid) || d.Digest == 0 {
		t.Errorf("it reads ZooKeeper's files again: %+v, %v", d, err)
	}
}

// TestSilenceLimit: a server that leaves a leader earlier than ZooKeeper would can end the way back.
func TestSilenceLimit(t *testing.T) {
	e := Ensemble{Tick: 2 * time.Second}
	for limit, want := range map[time.Duration]time.Duration{0: 10 * time.Second, time.Minute: time.Minute, time.Second: silenceMin} {
		if got := e.silenceLimit(limit, syncTicks); got != want {
			t.Errorf("with the limit %v: got %v, want %v", limit, got, want)
		}
	}
}
