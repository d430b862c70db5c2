package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// TestReattachingShortensADeadline: if a client reconnects with a shorter timeout than before, the new one
// applies.
func TestReattachingShortensADeadline(t *testing.T) {
	e := newSessionTracker(10, 0, 0)
	e.add(7, 10_000, 0)
	e.touch(7, 100)
	e.add(7, 500, 200)
	if due := e.takeExpired(700, 10); len(due) != 0 {
		t.Errorf("expired at 700, %v; its time is 500 from 200 on", due)
	}
	if due := e.takeExpired(720, 10); len(due) != 1 || due[0] != (overdue{7, 520, false}) {
		t.Errorf("due at 720: got %v, want session 7", due)
	}
	e.add(7, 500, 1000)
	e.remove(7)
	if due := e.takeExpired(20_000, 10); len(due) != 0 {
		t.Errorf("a removed session is due: %v", due)
	}
}

// TestDeadlineAllowsForTheNextReport: a request just before the timeout is reported up to a period later.
func TestDeadlineAllowsForTheNextReport(t *testing.T) {
	const period, timeout = 500, 4250
	e := newSessionTracker(10, period, 0)
	e.add(7, timeout, 0)
	if due := e.takeExpired(timeout+period, 10); len(due) != 0 {
		t.Errorf("%v expired before the report of its last request could arrive", due)
	}
	if due := e.takeExpired(timeout+period+10, 10); len(due) != 1 {
		t.Errorf("got %v after the report was due, want session 7", due)
	}
}

// TestNewLeaderScansSessionsInParts: a leader that scanned all sessions at once would be blocked for so long that it would
// lose its quorum, and so would its successor. Sessions also expire in parts, each after its full timeout.
func TestNewLeaderScansSessionsInParts(t *testing.T) {
	const sessions, timeout = 2*scanMax + 500, 4000
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	for range sessions {
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateSession, Origin: 1,
			Body: tree.AppendSessionBody(nil, timeout, [wire.PasswordBytes]byte{1}, 1)}))
	}
	for leader.ready(); len(leader.disk) > 0; {
		leader.completeWrites(len(leader.disk))
	}
	var last uint64
	for x := range leader.State().Tree.SessionsAfter(0) {
		last = x.ID
	}

	leader.resetSessionTrackerAndReaper() // as if this server had just become leader
	began := leader.now
	leader.TouchSessions([]uint64{last, 12345})
	if n := len(leader.expiry.sessions); n != 1 {
		t.Errorf("%d sessions have deadlines at once, want only the active one", n)
	}
	leader.now += 300 // a pause: no client could be heard
	for deadlines, count := 1, sessions; count > 0; {
		leader.tick()
		leader.completeWrites(len(leader.disk))
		remaining := leader.State().Tree.SessionCount()
		if n := len(leader.expiry.sessions); remaining == sessions && n > deadlines+scanMax || count-remaining > expireMax {
			t.Fatalf("at %d: %d deadlines after %d, %d sessions after %d", leader.now-began, n, deadlines, remaining, count)
		} else {
			deadlines = n
		}
		if remaining < sessions && leader.now < began+timeout+300 {
			t.Fatalf("a session expired %d ms after the leader began, of which it was paused for 300", leader.now-began)
		}
		if count = remaining; leader.now > began+2*timeout {
			t.Fatalf("%d sessions never expired", count)
		}
	}
}

// TestHandOverIsTakenBack: once another cluster is about to take this one's place, the clients move there with their
// sessions, so this cluster must not expire them. If the hand-over is not completed in time, because its command was
// killed, the cluster serves clients again, and sessions expire again.
func TestHandOverIsTakenBack(t *testing.T) {
	const timeout = 4000
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	apply := func(txn *tree.Transaction) {
		leader.Submit(tree.AppendTransaction(nil, txn))
		for leader.ready(); len(leader.disk) > 0; leader.ready() {
			leader.completeWrites(len(leader.disk))
		}
	}
	apply(&tree.Transaction{Op: tree.OpCreateSession, Origin: 1,
		Body: tree.AppendSessionBody(nil, timeout, [wire.PasswordBytes]byte{1}, 1)})
	apply(&tree.Transaction{Op: tree.OpMirror, Origin: 1, Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
		Body: (&wire.MirrorRequest{Step: wire.MirrorHandOver}).Append(nil)})
	began := leader.now
	check := func(at clock.Millis, inCharge bool, sessions int) {
		t.Helper()
		for leader.now < began+at {
			leader.tick()
			leader.completeWrites(len(leader.disk))
		}
		state := leader.State().Tree
		if now, n := state.Mirror().InCharge(), state.SessionCount(); now != inCharge || n != sessions {
			t.Errorf("after %d ms: in charge: %v, with %d sessions; want %v with %d", at, now, n, inCharge, sessions)
		}
	}
	check(takebackAfter-100, false, 1)
	check(takebackAfter+timeout-100, true, 1)
	check(takebackAfter+2*timeout, true, 0)
}

// TestCopyIsTakenBack: a command that is interrupted before it replaces anything must not end the service. Once it has
// removed znodes, the tree is incomplete, and the cluster waits for another command.
func TestCopyIsTakenBack(t *testing.T) {
	for _, cleared := range []bool{false, true} {
		leader := newLoneLeader(t, zab.DefaultCounterLimit)
		apply := func(op tree.Op, body []byte) {
			leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: op, Origin: 1,
				Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: body}))
			for leader.ready(); len(leader.disk) > 0; leader.ready() {
				leader.completeWrites(len(leader.disk))
			}
		}
		apply(tree.OpMirror, (&wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true}).Append(nil))
		if cleared {
			apply(tree.OpMirror, (&wire.MirrorRequest{Step: wire.MirrorClear, Copy: int64(leader.State().Zxid)}).Append(nil))
		}
		for began := leader.now; leader.now < began+takebackAfter+1000; {
			if leader.now < began+takebackAfter-100 && leader.State().Tree.Mirror().InCharge() {
				t.Fatal("the command has no time to continue")
			}
			leader.tick()
			leader.completeWrites(len(leader.disk))
		}
		m := leader.State().Tree.Mirror()
		if m.InCharge() == cleared || m.InCharge() != (m.Waits() == "") {
			t.Errorf("cleared: %v, in charge: %v, waits: %s", cleared, m.InCharge(), m.Waits())
		}
	}
}

// TestCopyLeavesSessionsToTheOriginal: their clients are not connected here. The tree refuses to close such a session, but
// not if the take-over is ordered first.
func TestCopyLeavesSessionsToTheOriginal(t *testing.T) {
	const id, timeout = 1<<56 | 5, 4000
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	apply := func(req *wire.MirrorRequest) {
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpMirror, Origin: 1,
			Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: req.Append(nil)}))
		for leader.ready(); len(leader.disk) > 0; leader.ready() {
			leader.completeWrites(len(leader.disk))
		}
	}
	apply(&wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true})
	session := wire.MirrorSession{ID: id, TimeoutMs: timeout}
	apply(&wire.MirrorRequest{Step: wire.MirrorSessions, Copy: int64(leader.State().Zxid), Entries: session.Append(nil)})
	if !leader.State().Tree.FromOriginal(id) {
		t.Fatal("the session was not copied")
	}

	leader.resetSessionTrackerAndReaper() // as if this server had just become leader
	for began := leader.now; leader.now < began+2*timeout; {
		leader.tick()
		if len(leader.disk) > 0 {
			t.Fatalf("the copy proposes a record after %d ms", leader.now-began)
		}
	}
}

// TestSessionWaitsForItsAttach: a client can send nothing until it has its answer. From then on, its timeout runs again.
func TestSessionWaitsForItsAttach(t *testing.T) {
	const timeout = 200
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	body := tree.AppendSessionBody(nil, timeout, [wire.PasswordBytes]byte{1}, 1)
	sessionsAfter := func(wait clock.Millis) int { // the disk completes nothing in this time
		for began := leader.now; leader.now < began+wait; {
			leader.tick()
		}
		for leader.ready(); len(leader.disk) > 0; leader.ready() {
			leader.completeWrites(len(leader.disk))
		}
		return leader.State().Tree.SessionCount()
	}
	leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateSession, Origin: 1, Body: body}))
	sessionsAfter(0)
	for session := range leader.State().Tree.SessionsAfter(0) {
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpAttachSession, Origin: 1, Session: session.ID, Body: body}))
	}
	if sessionsAfter(2*timeout) != 1 {
		t.Fatal("the session has expired while its attach was in flight")
	}
	if sessionsAfter(2*timeout) != 0 {
		t.Error("the session does not expire after its attach")
	}
}
