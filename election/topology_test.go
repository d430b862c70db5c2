package election

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var repairsFlag = flag.Int("repairs", 12, "how many seeds TestRepairIsFollowedByALeader runs")

// A cluster is several Cores with a network in which each direction of a link can be cut. A
// simple rule replaces the broadcast: a leader is established while a quorum follows it over
// links that work both ways.

type clusterServer struct {
	core      *Core
	local     Local
	up        bool
	since     clock.Millis // when it took its role
	suggested []Suggestion
}

type cluster struct {
	t                  *testing.T
	random             *rand.Rand
	now                clock.Millis
	servers            []*clusterServer
	cutElectionPort    map[[2]int]bool // the links that are cut, by the indexes of sender and receiver
	cutLeaderPort      map[[2]int]bool // the same for the leader port
	inFlight           []Outbound
	leadersEstablished int // how often a leader was established
}

func newCluster(t *testing.T, seed uint64, lastZxids ...zxid.Zxid) *cluster {
	w := &cluster{t: t, random: rand.New(rand.NewPCG(seed, 1)), now: 1000, cutElectionPort: map[[2]int]bool{}, cutLeaderPort: map[[2]int]bool{}}
	var all []zxid.ServerID
	var voters []quorum.Voter
	for i := range lastZxids {
		all = append(all, zxid.ServerID(i+1))
		voters = append(voters, quorum.Voter{ID: all[i]})
	}
	for i, last := range lastZxids {
		s := &clusterServer{up: true, core: New(Options{Self: all[i], Timing: DefaultTiming(), Random: w.random})}
		s.local = Local{Last: last, Eligible: true, Electorates: [][]quorum.Voter{voters},
			Peers: slices.DeleteFunc(slices.Clone(all), func(id zxid.ServerID) bool { return id == all[i] })}
		w.servers = append(w.servers, s)
		s.core.SetLocal(s.local)
	}
	return w
}

func (w *cluster) isolate(i int) {
	for j := range w.servers {
		w.cutBoth(i, j)
	}
}

func (w *cluster) cutBoth(i, j int) {
	for _, m := range []map[[2]int]bool{w.cutElectionPort, w.cutLeaderPort} {
		m[[2]int{i, j}], m[[2]int{j, i}] = true, true
	}
}

func (w *cluster) linked(a, b int) bool {
	return w.servers[a].up && w.servers[b].up && !w.cutLeaderPort[[2]int{a, b}] && !w.cutLeaderPort[[2]int{b, a}]
}

// countFollowers counts the servers that follow i and are linked to it, including i.
func (w *cluster) countFollowers(i int) int {
	n := 1
	for j, s := range w.servers {
		if j != i && s.up && s.local.Role == Following && s.local.Leader == zxid.ServerID(i+1) && w.linked(i, j) {
			n++
		}
	}
	return n
}

func (w *cluster) run(ms clock.Millis) {
	for range ms {
		w.now++
		w.deliver()
		for i, s := range w.servers {
			if s.up {
				s.core.Tick(w.now)
				w.simulateBroadcast(i)
				w.collect(i)
			}
		}
	}
}

func (w *cluster) deliver() {
	inFlight := w.inFlight
	w.inFlight = nil
	for _, o := range inFlight {
		from, to := int(o.M.From)-1, int(o.To)-1
		switch {
		case w.cutElectionPort[[2]int{from, to}] || !w.servers[from].up:
		case !w.servers[to].up:
			w.servers[from].core.Refused(o.To)
		default:
			w.servers[to].core.Step(&o.M)
			w.collect(to)
		}
	}
}

func (w *cluster) collect(i int) {
	s := w.servers[i]
	rd := s.core.Ready()
	w.inFlight = append(w.inFlight, rd.Send...)
	if rd.Suggestion == nil || s.local.Role != Looking {
		return
	}
	s.suggested = append(s.suggested, *rd.Suggestion)
	if rd.Suggestion.Lead {
		w.become(i, Leading, zxid.ServerID(i+1), false)
	} else {
		w.become(i, Following, rd.Suggestion.Follow, false)
	}
}

func (w *cluster) become(i int, role Role, leader zxid.ServerID, established bool) {
	s := w.servers[i]
	s.since = w.now
	s.local.Role, s.local.Leader, s.local.Live, s.local.Established = role, leader, role != Looking, established
	s.core.SetLocal(s.local)
}

// simulateBroadcast stands in for package zab: it establishes leaders, and ends roles that do not work.
func (w *cluster) simulateBroadcast(i int) {
	s := w.servers[i]
	switch s.local.Role {
	case Looking, Observing:
	case Leading:
		quorum := w.countFollowers(i) > len(w.servers)/2
		switch {
		case quorum && !s.local.Established:
			w.leadersEstablished++
			w.become(i, Leading, s.local.Leader, true)
			s.core.LeaderEstablished()
		case !quorum && s.local.Established:
			w.become(i, Looking, 0, false)
		case !quorum && w.now-s.since > 2000:
			s.core.LeaderFailed()
			w.become(i, Looking, 0, false)
		}
	case Following:
		leader := int(s.local.Leader) - 1
		leads := w.servers[leader].local.Role == Leading && w.linked(i, leader)
		switch {
		case leads && !s.local.Established && w.servers[leader].local.Established:
			w.become(i, Following, s.local.Leader, true)
			s.core.Followed(s.local.Leader)
		case !leads && w.now-s.since > 600:
			if !s.local.Established {
				s.core.FollowFailed(s.local.Leader)
			}
			w.become(i, Looking, 0, false)
		case leads:
			if s.local.Established {
				s.since = w.now
			}
		}
	}
}

// leader returns the index of the established leader, or -1.
func (w *cluster) leader() int {
	for i, s := range w.servers {
		if s.up && s.local.Role == Leading && s.local.Established {
			return i
		}
	}
	return -1
}

func (w *cluster) wantLeader(leader int) {
	w.t.Helper()
	if got := w.leader(); got != leader {
		w.t.Fatalf("leader is server %d, want %d", got+1, leader+1)
	}
}

func eachSeed(t *testing.T, body func(t *testing.T, seed uint64)) {
	for seed := range uint64(20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { body(t, seed) })
	}
}

// A hub that every server reaches leads, whatever its rank.
func TestOnlyServerThatReachesAllLeads(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed uint64) {
		w := newCluster(t, seed, 1, 6, 7, 8, 9)
		for i := 1; i < 5; i++ {
			for j := i + 1; j < 5; j++ {
				w.cutBoth(i, j)
			}
		}
		w.run(10_000)
		w.wantLeader(0)
	})
}

// In a chain A-B-C, B or one end leads, and the other end does not disrupt the cluster.
func TestChainDoesNotChurn(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed uint64) {
		w := newCluster(t, seed, 9, 6, 7)
		w.cutBoth(0, 2)
		w.run(10_000)
		if w.leader() < 0 {
			t.Fatal("there is no leader")
		}
		established := w.leadersEstablished
		w.run(20_000)
		if w.leadersEstablished != established {
			t.Errorf("the leader changed %d times after the cluster had settled", w.leadersEstablished-established)
		}
	})
}

// One direction to the leader is cut for one follower: the others continue.
func TestOneWayCutKeepsTheLeader(t *testing.T) {
	for _, outward := range []bool{true, false} {
		w := newCluster(t, 3, 5, 6, 7)
		w.run(1000)
		w.wantLeader(2)
		a, b := 2, 0
		if !outward {
			a, b = b, a
		}
		w.cutElectionPort[[2]int{a, b}], w.cutLeaderPort[[2]int{a, b}] = true, true
		w.run(20_000)
		w.wantLeader(2)
		if w.leadersEstablished != 1 {
			t.Errorf("outward %v: %d leaders were established, want one", outward, w.leadersEstablished)
		}
	}
}

// Rule failed-leader-waits: the leader port of the highest-ranked server is blocked, so it
// lets another one lead.
func TestBlockedLeaderPort(t *testing.T) {
	eachSeed(t, func(t *testing.T, seed uint64) {
		w := newCluster(t, seed, 5, 6, 7)
		for j := range 2 {
			w.cutLeaderPort[[2]int{2, j}], w.cutLeaderPort[[2]int{j, 2}] = true, true
		}
		w.run(30_000)
		w.wantLeader(1)
	})
}

// Rule link-works-both-ways: a flapping server does not disturb a working
// leader.
func TestFlappingLink(t *testing.T) {
	w := newCluster(t, 5, 5, 6, 7)
	w.run(1000)
	w.wantLeader(2)
	for range 50 {
		w.isolate(0)
		w.run(200)
		clear(w.cutElectionPort)
		clear(w.cutLeaderPort)
		w.run(200)
	}
	w.wantLeader(2)
	if w.leadersEstablished != 1 {
		t.Errorf("%d leaders were established, want one", w.leadersEstablished)
	}
}

// Two candidates may win the same round if the link between them was down. The one that is not
// established gives up, unless its epoch is higher.
func TestSecondWinnerGivesUp(t *testing.T) {
	for _, test := range []struct {
		own, other zxid.Epoch
		givesUp    bool
	}{{0, 5, true}, {4, 5, true}, {5, 5, false}, {6, 5, false}} {
		w := newCluster(t, 1, 1, 1, 1)
		core := w.servers[0].core
		local := w.servers[0].local
		local.Role, local.Leader, local.LeaderEpoch = Leading, 1, test.own
		core.SetLocal(local)
		core.Ready()
		core.Step(&Message{Kind: Heartbeat, From: 3, Role: Leading, Leader: 3, LeaderEpoch: test.other,
			Established: true, Live: true})
		s := core.Ready().Suggestion
		if gaveUp := s != nil && s.Follow == 3; gaveUp != test.givesUp {
			t.Errorf("in epoch %d, another established in %d: suggestion %+v, want to give up: %v", test.own, test.other, s, test.givesUp)
		}
	}
}

// However long a fault has lasted, all servers have a leader a few seconds after the repair.
func TestRepairIsFollowedByALeader(t *testing.T) {
	for seed := range uint64(*repairsFlag) {
		w := newCluster(t, seed, []zxid.Zxid{5, 6, 7, 8, 9}[:3+seed%3]...)
		electionCuts, leaderCuts := []int{0, 20, 40}[w.random.IntN(3)], []int{30, 100}[w.random.IntN(2)]
		for i := range w.servers {
			for j := range w.servers {
				w.cutElectionPort[[2]int{i, j}] = w.random.IntN(100) < electionCuts
				w.cutLeaderPort[[2]int{i, j}] = w.random.IntN(100) < leaderCuts
			}
		}
		w.run(90_000 + clock.Millis(w.random.IntN(10_000)))
		clear(w.cutElectionPort)
		clear(w.cutLeaderPort)
		w.run(6000)
		for i, s := range w.servers {
			if !s.local.Established {
				t.Errorf("seed %d: server %d has no leader 6 s after the repair", seed, i+1)
			}
		}
	}
}
