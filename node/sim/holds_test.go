package sim

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/replica"
)

// busyCluster returns a cluster in one rack with a client on each server. The clients never leave by themselves.
func busyCluster(t *testing.T, seed uint64, servers int, timeoutMs int32, change ...func(*parameters)) *World {
	t.Helper()
	w := newWorld(seed, Options{Clients: servers})
	p := &w.params
	p.servers, p.spares, p.migrates, p.editsTables, p.slowKind = servers, 0, false, false, ""
	p.counterLimit, p.snapshotEvery, p.disconnectEvery, p.driftMax = 1<<31, 1<<20, 1<<30, 0
	p.thinkUs, p.pipeline, p.burst, p.receiveBufferBytes, p.readUs, p.requests = 20_000, 20, 3, 1<<20, 0, 100
	p.longLogBytes = 0
	for _, f := range change {
		f(p)
	}
	w.build()
	for i, c := range w.clients {
		c.timeoutMs, c.home = timeoutMs, w.servers[i]
	}
	w.repairUntilServing(w.servers, w.randomStream(8))
	w.awaitReplies(t, w.clients)
	w.faulty = true
	return w
}

// awaitReplies runs until each of these clients has got many answers.
func (w *World) awaitReplies(t *testing.T, clients []*client) {
	t.Helper()
	for _, c := range clients {
		goal := c.answeredCalls + 40
		w.await(t, fmt.Sprintf("client %d gets answers", c.n), func() bool { return c.answeredCalls > goal })
	}
}

func (w *World) follower() *server { return w.servers[int(w.leader().id)%len(w.servers)] }

func (w *World) isolate(s *server) { w.network.cutOff(s, true, true, electionPort, leaderPort) }

// Clients notice only what happens to their own server. Every other check of the simulator applies, too.
func TestChangeOfLeaderIsUnnoticed(t *testing.T) {
	for i, c := range []struct {
		name   string
		do     func(w *World, leader *server)
		victim bool // the leader's own client may notice
	}{
		{"kill", func(w *World, s *server) { w.crashAndRestart(s, w.randomStream(8)) }, true},
		{"isolation", (*World).isolate, false},
		{"freeze", func(w *World, s *server) { s.pause(w.sched.now + 2_000_000) }, false},
		{"hand-over", func(_ *World, s *server) { s.runInLoop(func(r *replica.Replica) { r.TransferLeadership(0) }) }, false},
		{"reset link", func(w *World, _ *server) { w.resetLink(w.follower()) }, false},
		{"breaks at barriers", func(w *World, _ *server) { w.interruptResendBarriers(w.follower(), w.randomStream(8)) }, false},
		{"cut of all links", func(w *World, _ *server) {
			for _, s := range w.servers {
				w.isolate(s)
			}
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := busyCluster(t, uint64(i), 3+i%2*2, 18_000)
			leader := w.leader()
			others := slices.DeleteFunc(slices.Clone(w.clients), func(observed *client) bool { return c.victim && observed.home == leader })
			c.do(w, leader)
			w.run(2_000_000)
			w.endFaults()
			w.awaitReplies(t, others)
			for _, observed := range others {
				if observed.unexpectedDisconnects > 0 {
					report(t, Result{Err: fmt.Errorf("client %d lost its connection, or gave it up", observed.n), Trace: w.lines})
				}
			}
		})
	}
}

// A server that cannot serve disconnects its clients early enough for them to reach another one. They have no timer here.
func TestHoldEnds(t *testing.T) {
	for _, c := range []struct {
		timeoutMs    int32
		ports        []port
		fromMs, toMs int64
	}{
		{2_000, []port{electionPort, leaderPort}, 600, 1_500},
		{18_000, []port{electionPort, leaderPort}, 4_500, 5_500},
		{60_000, []port{electionPort, leaderPort}, 5_000, 6_000},
		{18_000, []port{leaderPort}, 4_500, 7_500},
	} {
		w := busyCluster(t, 1, 3, c.timeoutMs)
		s := w.follower()
		observed := w.clients[s.id-1]
		observed.waitsForever = true
		w.network.cutOff(s, true, true, c.ports...)
		if ms := w.await(t, "the hold ends", func() bool { return !observed.hasSession }) / 1000; ms < c.fromMs || ms > c.toMs {
			t.Errorf("%+v: disconnected after %d ms", c, ms)
		}
	}
}

// Servers that hear each other may still fail to elect a leader. Local sessions have no lease that would end the hold.
func TestEndlessElectionEndsTheHold(t *testing.T) {
	w := busyCluster(t, 1, 3, 60_000, func(p *parameters) { p.localSessions = true })
	observed := w.clients[0]
	observed.waitsForever, w.network.dead[leaderPort] = true, true
	if ms := w.await(t, "the hold ends", func() bool { return !observed.hasSession }) / 1000; ms < 10_000 || ms > 13_000 {
		t.Errorf("disconnected after %d ms", ms)
	}
}

// Rule failed-leader-waits: servers with a blocked leader_port do not take turns, so the others elect a leader within the hold.
func TestSeveralBlockedLeaderPorts(t *testing.T) {
	for _, seed := range []uint64{1, 2, 4, 5, 6} { // without weights
		w := busyCluster(t, seed, 5, 30_000)
		w.handOver(t, w.servers[4])
		w.awaitReplies(t, w.clients)
		w.faulty, w.lines = true, nil
		for _, s := range w.servers[3:] {
			w.network.cutOff(s, true, true, leaderPort)
		}
		w.await(t, "one of the others leads", func() bool { return slices.Contains(w.servers[:3], w.leader()) })
		if trace := strings.Join(w.lines, "\n"); strings.Count(trace, "4 wants to lead") > 1 || strings.Count(trace, "5 wants to lead") > 1 {
			report(t, Result{Err: errors.New("a server has tried twice"), Trace: w.lines})
		}
		w.awaitReplies(t, w.clients[:3])
		if slices.ContainsFunc(w.clients[:3], func(observed *client) bool { return observed.unexpectedDisconnects > 0 }) {
			report(t, Result{Err: errors.New("a client of the others has noticed"), Trace: w.lines})
		}
	}
}

// A server whose disk is stuck cannot follow the next leader.
func TestStuckServerHoldsNoClients(t *testing.T) {
	w := busyCluster(t, 1, 3, 60_000)
	s := w.leader()
	observed := w.clients[s.id-1]
	observed.waitsForever, s.frozen = true, true
	w.await(t, "the leader steps aside", func() bool { return !s.serving() })
	if w.run(100_000); observed.unexpectedDisconnects == 0 {
		t.Error("its client still waits")
	}
}

func TestSnapshotEndsTheHold(t *testing.T) {
	w := busyCluster(t, 1, 3, 60_000, func(p *parameters) { p.snapshotEvery = 10 })
	s := w.follower()
	observed := w.clients[s.id-1]
	observed.waitsForever = true
	w.isolate(s)
	w.await(t, "the log is trimmed", func() bool { return w.leader().core().Base() > s.core().Last() })
	if observed.unexpectedDisconnects > 0 {
		t.Fatal("the hold has ended before the snapshot")
	}
	w.endFaults()
	w.await(t, "a snapshot is installed", func() bool { return w.check.snapshots > 0 && s.serving() })
	w.awaitReplies(t, w.clients)
}

// A guest's token is in the log, so the next leader knows it.
func TestGuestWithATokenKeepsItsClients(t *testing.T) {
	w := busyCluster(t, 1, 3, 18_000, func(p *parameters) { p.spares, p.clients = 1, 4 })
	guest, observed := w.servers[3], w.clients[3]
	for range 3 {
		w.handOver(t, w.servers[w.leader().id%3])
		w.awaitReplies(t, w.clients)
	}
	if !guest.admittedByEveryLeader() || observed.unexpectedDisconnects > 0 {
		t.Errorf("welcome everywhere: %v; its client was disconnected %d times", guest.admittedByEveryLeader(), observed.unexpectedDisconnects)
	}
}

// Without a token, only a leader whose node table has the guest may give it data. Its clients must move on, and not wait there.
func TestGuestWithoutATokenDisconnectsItsClients(t *testing.T) {
	w := busyCluster(t, 1, 3, 2_000, func(p *parameters) { p.spares, p.clients = 1, 4 })
	host, guest, observed := w.servers[0], w.servers[3], w.clients[3]
	r := w.randomStream(8)
	afterInvitations := func() { w.run(1_000_001 - w.sched.now%1_000_000) } // the next ones come in a second
	w.restartWithTable(host, w.tableOf(w.servers), r)
	w.repairUntilServing(w.servers, r)
	w.handOver(t, host)
	afterInvitations()
	w.crashAndRestart(guest, r)
	w.replaceDirectory(guest)
	guest.token = replica.Token{}
	guest.start()
	w.await(t, "the guest serves", guest.serving)
	w.awaitReplies(t, w.clients)
	if guest.admittedByEveryLeader() {
		t.Fatal("the guest has got a token")
	}

	afterInvitations()
	observed.waitsForever = true
	w.handOver(t, w.servers[1])
	last := guest.core().Last()
	w.await(t, "the hold ends", func() bool { return !observed.hasSession })
	if guest.core().Last() != last || !strings.Contains(guest.engine.RoleReason(), "has no token") {
		t.Errorf("the guest's log went from %s to %s, and it says %q", last, guest.core().Last(), guest.engine.RoleReason())
	}
}

func (w *World) handOver(t *testing.T, to *server) {
	t.Helper()
	w.faulty = false // or the offer may be lost with its link
	if w.leader() != to {
		w.leader().runInLoop(func(r *replica.Replica) { r.TransferLeadership(to.id) })
	}
	w.await(t, "the successor serves", func() bool { return w.leader() == to })
}

// The first leader has writes in its queue while a barrier is committed elsewhere. It must not order them later.
func TestRenewalWhileAnotherServerLeads(t *testing.T) {
	w := busyCluster(t, 3, 3, 18_000)
	w.lines = nil
	for range 6 { // a client's writes do not reach the queue if a sync is before them
		w.renewEpochWhileOtherLeads(w.follower(), nil)
		w.run(500_000)
		w.repairUntilServing(w.servers, w.randomStream(8))
		w.awaitReplies(t, w.clients)
	}
	if !strings.Contains(strings.Join(w.lines, "\n"), "another server has led in the meantime") {
		report(t, Result{Err: errors.New("the first leader has never found the other's history"), Trace: w.lines})
	}
}
