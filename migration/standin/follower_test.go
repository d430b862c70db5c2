package standin

import (
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// joining returns a server whose disk has d, and which has just connected to server 1, a ZooKeeper that leads.
func joining(t *testing.T, d Disk) (c *Core, attempt uint64) {
	t.Helper()
	c = started(d)
	c.HearVote(1, Vote{State: VoteLeading, Leader: 1})
	attempt = c.Target().Attempt
	if c.Connected(attempt); len(c.Packets()) != 1 {
		t.Fatalf("it does not join the leader: %+v", c.Target())
	}
	return c, attempt
}

func epochOf(e zxid.Epoch) int64 { return int64(zxid.New(e, 0)) }

// TestPromiseToZooKeeper: a leader only counts the promise of an epoch that no other leader may have, and only if it is on disk.
func TestPromiseToZooKeeper(t *testing.T) {
	log := Disk{Accepted: 5, Current: 4, Last: zxid.New(4, 9)}
	core, attempt := joining(t, log)
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(4)})
	if core.Target().Server != 0 {
		t.Error("it follows a leader of an earlier epoch")
	}
	for epoch, want := range map[zxid.Epoch]int32{5: -1, 6: 4} {
		core, attempt = joining(t, log)
		core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(epoch)})
		if sent := core.Packets(); len(sent) > 0 {
			t.Errorf("epoch %d: it sends %v before the promise is on disk", epoch, sent)
		}
		finish(core)
		sent := core.Packets()
		if len(sent) != 1 || int32(binary.BigEndian.Uint32(sent[0].Data)) != want || sent[0].Zxid != int64(log.Last) {
			t.Errorf("epoch %d: got %v, want the current epoch %d", epoch, sent, want)
		}
	}
}

// TestFollowerAcknowledges: the history first, and nothing that is not on disk.
func TestFollowerAcknowledges(t *testing.T) {
	core, attempt := joining(t, Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 1)})
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(6)})
	finish(core)
	core.Packets()
	propose := func(z zxid.Zxid) {
		core.Receive(attempt, Packet{Kind: Proposal, Zxid: int64(z), Data: make([]byte, 10)})
	}
	core.Receive(attempt, Packet{Kind: Diff})
	propose(zxid.New(5, 2))
	core.Receive(attempt, Packet{Kind: Commit, Zxid: int64(zxid.New(5, 2))})
	propose(zxid.New(6, 1)) // which the leader has not committed
	core.Receive(attempt, Packet{Kind: NewLeader, Zxid: epochOf(6)})
	if sent := core.Packets(); len(sent) > 0 || core.Backlog() != 20 {
		t.Errorf("it sends %v before anything is on disk; %d bytes are not", sent, core.Backlog())
	}
	finish(core)
	zxids := func() (all []zxid.Zxid) {
		for _, p := range core.Packets() {
			all = append(all, zxid.Zxid(p.Zxid))
		}
		return all
	}
	if got := zxids(); !slices.Equal(got, []zxid.Zxid{zxid.New(6, 0), zxid.New(6, 1)}) || core.Backlog() != 0 {
		t.Errorf("it acknowledges %v", got)
	}
	if d := core.self.Disk; d.Current != 6 || d.Last != zxid.New(6, 1) {
		t.Errorf("its disk has %+v", d)
	}
	if propose(zxid.New(6, 3)); core.Target().Server != 0 {
		t.Error("its log would have a gap")
	}
}

// TestCommitted: what a leader commits before it is established may be lost with it.
func TestCommitted(t *testing.T) {
	core, attempt := joining(t, Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 1)})
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(6)})
	finish(core)
	write := func(z zxid.Zxid) (committed zxid.Zxid) {
		core.Receive(attempt, Packet{Kind: Proposal, Zxid: int64(z), Data: make([]byte, 10)})
		committed = core.Work().Committed
		finish(core)
		core.Receive(attempt, Packet{Kind: Commit, Zxid: int64(z)})
		return committed
	}
	core.Receive(attempt, Packet{Kind: Diff})
	write(zxid.New(5, 2))
	core.Receive(attempt, Packet{Kind: NewLeader, Zxid: epochOf(6)})
	finish(core)
	core.Receive(attempt, Packet{Kind: UpToDate})
	if got := write(zxid.New(6, 1)); got != 0 {
		t.Errorf("%s is committed before the leader is established", got)
	}
	if got := write(zxid.New(6, 2)); got != zxid.New(6, 1) {
		t.Errorf("%s is committed", got)
	}
}

// TestKeepsWhatWasCounted: a server that returns to its leader removes nothing that this leader has sent.
func TestKeepsWhatWasCounted(t *testing.T) {
	for _, p := range []Packet{{Kind: Truncate}, {Kind: Snapshot}} {
		for epoch, want := range map[zxid.Epoch]zxid.Zxid{6: zxid.New(6, 9), 7: zxid.New(6, 4)} {
			c, attempt := joining(t, Disk{Accepted: 6, Current: 6, Last: zxid.New(6, 9)})
			c.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(epoch)})
			finish(c)
			p.Zxid = int64(zxid.New(6, 4))
			c.Receive(attempt, p)
			if finish(c); c.self.Disk.Last != want || c.Target().Server != 1 {
				t.Errorf("%v in epoch %d: its log ends with %s, want %s; it follows %d", p.Kind, epoch, c.self.Disk.Last, want,
					c.Target().Server)
			}
		}
	}
}

// TestMissingEnd: a server that lacks the transaction with which its log should end asks for a copy, and changes nothing before.
func TestMissingEnd(t *testing.T) {
	log := Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 9)}
	core, attempt := joining(t, log)
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(6)})
	finish(core)
	core.Receive(attempt, Packet{Kind: Truncate, Zxid: int64(zxid.New(4, 3))})
	if w := core.Work(); w == nil || !w.Truncate {
		t.Fatalf("got %+v", w)
	}
	core.Missing()
	core.HearVote(1, Vote{State: VoteLeading, Leader: 1})
	attempt = core.Target().Attempt
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(6)})
	if finish(core); core.self.Disk.Last != log.Last {
		t.Errorf("its disk has %+v", core.self.Disk)
	}
	if sent := core.Packets(); len(sent) != 1 || sent[0].Zxid != 0 || binary.BigEndian.Uint32(sent[0].Data) != ^uint32(0) {
		t.Errorf("it sends %+v", sent)
	}
}

// TestLenderKeepsRules: a lender is a leader, and keeps the same promises.
func TestLenderKeepsRules(t *testing.T) {
	lending := func() *Core {
		c := started(Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 7)})
		c.Tick(1)
		c.Tick(1 + replyTimeout)
		c.HearVote(1, Vote{Leader: 1, Epoch: 4, Round: 3})
		c.HearVote(1, c.Vote())
		c.Tick(1 + replyTimeout + joinAfter)
		if c.Status().Role != Lending {
			t.Fatalf("it does not lead: %+v, vote %+v", c.Status(), c.Vote())
		}
		c.ReceiveFrom(1, Packet{Kind: FollowerInfo, Zxid: epochOf(5), Data: binary.BigEndian.AppendUint64(nil, 1)})
		return c
	}
	c := lending()
	if sent := c.Sends(); len(sent) > 0 {
		t.Errorf("it offers an epoch before its own promise is on disk: %+v", sent)
	}
	for current, refused := range map[uint32]bool{4: false, 5: true, 6: true} {
		c := lending()
		finish(c)
		if sent := c.Sends(); len(sent) != 1 || sent[0].Packets[0].Kind != LeaderInfo {
			t.Fatalf("got %+v", sent)
		}
		c.ReceiveFrom(1, Packet{Kind: AckEpoch, Zxid: int64(zxid.New(5, 8)), Data: binary.BigEndian.AppendUint32(nil, current)})
		if sent := c.Sends(); len(sent) != 1 || sent[0].Close != refused || sent[0].Copy == refused {
			t.Errorf("epoch %d: got %+v", current, sent)
		}
	}
}

// TestRecordAndZooKeeper: no ZooKeeper gets a founding record, and one that leads without it removes it.
func TestRecordAndZooKeeper(t *testing.T) {
	cfg := zab.Configuration{Cluster: [16]byte{1}, Members: []zab.Member{{ID: 3, Voter: true, Incarnation: zab.Incarnation{3}}}}
	closed := Disk{Accepted: 5, Current: 5, Last: zxid.New(4, 7), Founding: &Founding{Epoch: 5, Config: zab.AppendConfiguration(nil, &cfg)}}
	for _, kind := range []PacketKind{Truncate, Diff} {
		c, attempt := joining(t, closed)
		c.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(7)})
		finish(c)
		if sent := c.Packets(); len(sent) != 1 || sent[0].Zxid != int64(zxid.New(5, 1)) {
			t.Errorf("the record is not the end of its log: %+v", sent)
		}
		c.Receive(attempt, Packet{Kind: kind, Zxid: int64(closed.Last)})
		finish(c)
		if open := c.self.Disk.Founding == nil; open != (kind == Truncate) || open != (c.Target().Server != 0) {
			t.Errorf("after packet %d: %+v, connected to %+v", kind, c.self.Disk, c.Target())
		}
	}
	c := started(closed)
	c.Tick(1)
	c.Tick(1 + replyTimeout)
	for id := range zxid.ServerID(3) {
		c.HearVote(id+1, Vote{Leader: 1, Epoch: 4, Round: 3})
	}
	if c.Tick(1 + replyTimeout + joinAfter); c.Vote() != c.question() {
		t.Errorf("it wants to lead a ZooKeeper: %+v", c.Vote())
	}
	if s := c.Situation(); !strings.HasPrefix(s.Next, "start zabkeeper on server 3") {
		t.Errorf("got %+v", s)
	}
}

// TestOutdatedMembers: of two servers with an outdated list of members, neither founds a second cluster or leads the ensemble, but both
// follow its leader.
func TestOutdatedMembers(t *testing.T) {
	core := started(Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 7)})
	core.Outdated(true)
	core.Tick(1)
	core.Hear(3, &Status{Disk: Disk{Accepted: 5, Current: 5}})
	core.Tick(5000)
	core.Tick(10_000)
	core.Hear(3, &Status{Role: Leading, Epoch: 6, Step: Promised})
	if s := core.Status(); s.Role != Looking || core.Work() != nil {
		t.Errorf("it takes part in a founding: %+v", s)
	}
	core.HearVote(1, Vote{Leader: 1, Epoch: 4, Round: 3})
	if core.Vote() != core.question() {
		t.Errorf("it wants to lead ZooKeepers: %+v", core.Vote())
	}
	if core.HearVote(1, Vote{State: VoteLeading, Leader: 1}); core.Target().Server != 1 {
		t.Error("it does not follow the leader")
	}
}

func TestAdviceNamesAllMissingServers(t *testing.T) {
	const want = "the servers have no leader; start server 1 and server 3"
	if got := started(Disk{}).Situation().Next; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSituation(t *testing.T) {
	core, attempt := joining(t, Disk{Accepted: 1, Current: 1})
	core.Receive(attempt, Packet{Kind: LeaderInfo, Zxid: epochOf(2)})
	for _, kind := range []PacketKind{Diff, NewLeader, UpToDate} {
		core.Receive(attempt, Packet{Kind: kind, Zxid: epochOf(2)})
	}
	finish(core)
	check := func(tolerates bool, next string) {
		t.Helper()
		if s := core.Situation(); s.Leader != 1 || s.Tolerates != tolerates || s.Next != next {
			t.Errorf("got %+v, want %q", s, next)
		}
	}
	check(false, "start server 3 before you stop another one")
	core.HearVote(3, Vote{State: VoteFollowing, Leader: 1})
	check(true, "replace ZooKeeper on server 3")
	for _, s := range []Status{{}, {Role: Following, Leader: 1, Behind: true}} {
		core.Hear(3, &s)
		check(false, "wait until server 3 follows the leader")
	}
	core.Hear(3, &Status{Role: Following, Leader: 1, Obstacle: "no keytab"})
	check(true, "stop no ZooKeeper, because server 3 could not continue without one: no keytab")
	core.Hear(3, &Status{Role: Following, Leader: 1})
	check(true, "replace ZooKeeper on server 1, the leader; the other servers then continue without ZooKeeper")
	core.Disconnected(attempt)
	if s := core.Situation(); s.Leader != 0 || s.Tolerates {
		t.Errorf("without a leader: %+v", s)
	}
}

// TestObserver: it has to know the tree, because access lists decide which clients it may proxy.
func TestObserver(t *testing.T) {
	core := started(Disk{Accepted: 1, Current: 1, Last: zxid.New(1, 1)})
	core.options.Members[1].Voter = false
	core.HearVote(1, Vote{State: VoteLeading, Leader: 1})
	attempt := core.Target().Attempt
	if core.Connected(attempt); core.Leader() != 0 || core.Packets()[0].Kind != ObserverInfo {
		t.Fatal("it serves clients before it has joined the leader as an observer")
	}
	for _, kind := range []PacketKind{LeaderInfo, Diff, NewLeader, UpToDate} {
		core.Receive(attempt, Packet{Kind: kind, Zxid: epochOf(2)})
	}
	finish(core)
	core.Packets()
	core.Receive(attempt, Packet{Kind: Inform, Zxid: epochOf(2) + 1, Data: []byte("a")})
	core.Receive(attempt, Packet{Kind: InformAndActivate, Zxid: epochOf(2) + 2, Data: []byte("12345678b")})
	if w := core.Work(); w == nil || len(w.Append) != 2 || string(w.Append[1].Data) != "b" || w.Committed != w.Disk.Last {
		t.Fatalf("it writes %+v", w)
	}
	if finish(core); len(core.Packets()) > 0 || core.Leader() != 1 || core.Vote() != core.question() {
		t.Errorf("it acknowledges or votes (%+v), or has the leader %d", core.Vote(), core.Leader())
	}
}

// TestObstacle: a server that could not start helps to found no cluster, and does not keep the others from voting with ZooKeepers.
func TestObstacle(t *testing.T) {
	c := started(Disk{Accepted: 4, Current: 4})
	c.Obstacle("no keytab")
	if c.Hear(3, &Status{Role: Leading, Epoch: 6, Step: Promised}); c.Work() != nil {
		t.Error("it takes part in a founding")
	}
	c.Obstacle("")
	c.Hear(3, &Status{Obstacle: "no keytab"})
	c.Tick(1)
	c.HearVote(1, Vote{Leader: 1, Epoch: 4, Round: 3})
	if c.Tick(2000); c.Work() != nil || c.Vote().Leader != 1 {
		t.Errorf("it counts on the other one: %+v, %+v", c.Status(), c.Vote())
	}
}

// TestPartOfHistory: a server that has copied a part of another one's history must say so, or a leader would not remove it.
func TestPartOfHistory(t *testing.T) {
	c := started(Disk{Accepted: 5, Current: 5, Last: zxid.New(5, 1)})
	c.Failed(zxid.New(5, 3), 7)
	if d := c.Status().Disk; d.Last != zxid.New(5, 3) || d.Digest != 7 {
		t.Errorf("it tells %+v", d)
	}
}
