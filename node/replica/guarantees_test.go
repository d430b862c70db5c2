package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A server with a full disk does not take over leadership if most others have space.
func TestServerWithFullDiskRefusesLeadership(t *testing.T) {
	for _, hasSpace := range []bool{true, false} {
		r := emptyReplica(zab.DefaultCounterLimit, zab.Member{ID: 1, Voter: true}, zab.Member{ID: 2, Voter: true}, zab.Member{ID: 3, Voter: true})
		r.Tick(1000, 1000)
		r.Ready()
		for id := zxid.ServerID(2); id <= 3; id++ {
			r.Election().Step(&election.Message{Kind: election.Heartbeat, From: id, Eligible: hasSpace, Heard: []zxid.ServerID{1}})
		}
		r.SetHasFreeSpace(false)
		if r.followOrBecomeSuccessor(1); (r.Core().Role() == zab.Leading) == hasSpace {
			t.Errorf("others have space: %v; role %d", hasSpace, r.Core().Role())
		}
	}
}

// A leader with a full disk hands over, unless the others' disks are full too.
func TestLeaderWithFullDiskStepsDown(t *testing.T) {
	for _, spaceElsewhere := range []bool{true, false} {
		r := newThreeReplicas(t)
		leader := r.replicas[r.server(zab.Leading)]
		for _, s := range r.replicas {
			s.SetHasFreeSpace(s == leader || spaceElsewhere)
		}
		for range 10 { // until the leader has heard of it
			r.tick()
		}
		leader.SetHasFreeSpace(false)
		for range 100 {
			r.tick()
		}
		if !r.serving() || leader.Core().IsLeader() == spaceElsewhere {
			t.Errorf("others have space: %v; all serve: %v; it still leads: %v", spaceElsewhere, r.serving(), leader.Core().IsLeader())
		}
	}
}

// Reads are answered once this server has applied the records that they must see. The server ignores grants
// for which it has not asked.
func TestReadsWaitForTheirIndex(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	at := leader.State().Zxid
	leader.lastReadRound = 7
	leader.mergeReady(&zab.Ready{Grants: []zab.Grant{{Round: 5, Zxid: at}, {Round: 6, Zxid: at + 1}, {Round: 6, Zxid: at + 1}, {Round: 8, Zxid: at}}})
	if got := leader.Ready().ReadIndex; got != 5 || len(leader.grants) != 1 {
		t.Errorf("rounds up to %d may be answered, want 5; %d grants wait, want 1", got, len(leader.grants))
	}
	leader.Submit(createTransaction(1, "/a"))
	reached := uint64(0)
	for range 3 {
		rd := leader.Ready()
		leader.disk = append(leader.disk, rd.Persist...)
		if rd.Apply {
			leader.Apply(leader)
		}
		reached = max(reached, rd.ReadIndex)
		for ; len(leader.disk) > 0; leader.disk = leader.disk[1:] {
			leader.core.Persisted(leader.disk[0].Seq)
		}
	}
	if reached != 6 {
		t.Errorf("after the record: round %d, want 6", reached)
	}
}

func TestRefusedReconfigurations(t *testing.T) {
	const one, two = "server.1=a:1:2:participant;3", "server.2=b:1:2:participant;3"
	for _, c := range []struct {
		name string
		min  int
		req  wire.ReconfigRequest
		want wire.ErrorCode
	}{
		{"the present members", 1, wire.ReconfigRequest{NewMembers: []byte(one), ConfigID: -1}, wire.OK},
		{"made for another version", 1, wire.ReconfigRequest{NewMembers: []byte(one), ConfigID: 12345}, wire.ErrBadVersion},
		{"fewer voters than there must be", 2, wire.ReconfigRequest{NewMembers: []byte(one), ConfigID: -1}, wire.ErrBadArguments},
		{"no voter", 0, wire.ReconfigRequest{Leaving: []byte("1"), ConfigID: -1}, wire.ErrBadArguments},
		{"a port for two", 1, wire.ReconfigRequest{NewMembers: []byte(one + ",server.2=a:1:5:observer;6"), ConfigID: -1}, wire.ErrBadArguments},
		{"a majority that is not there", 1, wire.ReconfigRequest{NewMembers: []byte(one + "," + two), ConfigID: -1}, wire.ErrNewConfigNoQuorum},
	} {
		s := newLoneLeader(t, zab.DefaultCounterLimit)
		s.opt.Reconfig = Reconfig{Enabled: true, VotersMin: c.min}
		txn := tree.Transaction{Op: tree.OpReconfig, Origin: 1, Body: c.req.Append(nil), Settings: tree.SettingOperator}
		if got := s.tryReconfigure(&txn); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

// Origins send their writes again after a change of leader. If a later term proposed the old queue too, they would be carried out twice.
func TestQueueEndsWithTheTerm(t *testing.T) {
	s := newLoneLeader(t, zab.DefaultCounterLimit)
	for _, path := range []string{"/a", "/b", "/c", "/d"} {
		s.submit(path)
	}
	if len(s.order.waiting) == 0 {
		t.Fatal("no write waits for the batch in flight")
	}
	s.handleEvents([]zab.Event{{Kind: zab.BecameLooking}})
	if len(s.order.waiting) > 0 {
		t.Error("writes still wait after the end of the term")
	}
}

// A follower can apply the start of a session before the leader, and pass on that client's reconfig at once.
func TestReconfigWaitsForItsSession(t *testing.T) {
	s := newLoneLeader(t, zab.DefaultCounterLimit)
	s.opt.Reconfig = Reconfig{Enabled: true}
	s.submit("/first") // the epoch's id comes with it
	s.completeWrites(len(s.disk))
	start := tree.Transaction{Op: tree.OpCreateSession, Origin: 1, Body: tree.AppendSessionBody(nil, 60_000, [16]byte{}, 0)}
	s.Submit(tree.AppendTransaction(nil, &start))
	req := wire.ReconfigRequest{NewMembers: []byte("server.1=a:1:2:participant;3"), ConfigID: -1}
	s.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpReconfig, Origin: 1, Session: uint64(s.core.Last()), Request: 1,
		Body: req.Append(nil), Settings: tree.SettingOperator}))
	for s.ready(); len(s.disk) > 0; {
		s.completeWrites(len(s.disk))
	}
	if address := s.core.Configuration().Members[0].Address; len(s.failed) > 0 || address == "" {
		t.Errorf("the requests %v have failed, and the member's address is %q", s.failed, address)
	}
}
