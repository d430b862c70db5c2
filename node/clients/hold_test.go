package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// sweep reports the active sessions, and returns them.
func (srv *server) sweep() []uint64 { return srv.service.SweepTimeouts(100 * time.Millisecond) }

// takeSubmitted removes and returns the only submitted transaction, so that it is never applied.
func (srv *server) takeSubmitted() *tree.Transaction {
	srv.t.Helper()
	var txn tree.Transaction
	encoded, rest, _ := tree.CutFramed(srv.submits)
	if err := tree.DecodeTransaction(encoded, &txn); err != nil || len(rest) > 0 {
		srv.t.Fatalf("want one transaction: %v", err)
	}
	srv.submits = nil
	return &txn
}

// requestSession sends a connect request, and steps the connection until it has submitted it. Nothing is applied.
func (p *peer) requestSession(session wire.ConnectResponse) {
	req := wire.ConnectRequest{TimeoutMs: 10_000, SessionID: session.SessionID, Password: session.Password[:]}
	p.in = wire.EndFrame(req.Append(wire.BeginFrame(p.in)), 0)
	for p.step() {
	}
}

// Accepted requests are answered during a hold, and later ones after it. The hold does not count against throttle.refuse_wait.
func TestHeldClientsGetNoAnswer(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle.RefuseWait = time.Second })
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 0))
	client.step()
	srv.service.HoldUntilLeader()
	client.write(wire.XidPing, wire.OpPing, nil)
	client.write(2, wire.OpGetData, get("/a"))
	srv.settle()
	expect(t, client, "1:0")
	srv.now += 2 * time.Second
	srv.service.SetMode(state.ReadWrite, false)
	srv.settle()
	expect(t, client, "-2:0", "2:0")
}

// The session's timeout is 10 s.
func TestLimitsOfAHold(t *testing.T) {
	for name, test := range map[string]struct {
		age, isolated time.Duration // in ms
		alone, closed bool
	}{
		"an election":          {age: 7900},
		"a long election":      {age: 8100, closed: true},
		"others serve":         {age: 2400, isolated: 2400},
		"they have for long":   {age: 2600, isolated: 2600, closed: true},
		"alone":                {age: 6600, alone: true},
		"alone with old lease": {age: 6700, alone: true, closed: true},
	} {
		srv := newServer(t)
		client := srv.connected()
		srv.service.HoldUntilLeader()
		srv.now += test.age * time.Millisecond
		srv.service.DisconnectExpiringLeases(time.Second)
		srv.service.DisconnectOverdueHeldClients(test.isolated*time.Millisecond, test.alone)
		if counted := srv.service.Counters.HoldClosed.Load() + srv.service.Counters.Unconfirmed.Load(); client.closed != test.closed || (counted == 1) != test.closed {
			t.Errorf("%s: closed is %t, and %d are counted", name, client.closed, counted)
		}
	}
}

// A report may be lost with the link, so the grant of a later round must not confirm it.
func TestReportIsRepeatedAfterABreak(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	srv.now += 5 * time.Second
	srv.sweep()
	srv.service.HoldUntilLeader()
	if active := srv.sweep(); len(active) > 0 {
		t.Errorf("sessions %x are reported without a leader", active)
	}
	srv.service.SetMode(state.ReadWrite, false)
	srv.grantReadIndex()
	srv.now += time.Second
	if active := srv.sweep(); len(active) != 1 {
		t.Errorf("sessions %x are reported after the hold, want one", active)
	}
	srv.now += 2100 * time.Millisecond
	if srv.service.DisconnectExpiringLeases(time.Second); !client.closed {
		t.Error("the client is still connected, although no report has been confirmed for 8 of its 10 s")
	}
}

// A client that has hung up, or waited long, may be on another server by now. A late attach would take its session from there.
func TestAbandonedAttachIsNotResent(t *testing.T) {
	for _, test := range []struct {
		waited          time.Duration
		hungUp, awaited bool
	}{
		{waited: 900 * time.Millisecond, awaited: true},
		{waited: 1100 * time.Millisecond},
		{hungUp: true},
	} {
		srv := newServer(t)
		session := srv.dial().connect(wire.ConnectResponse{})
		client := srv.dial()
		client.requestSession(session)
		attach := srv.takeSubmitted()
		srv.now += test.waited
		client.hungUp = test.hungUp
		if got := srv.service.IsAwaited(attach); got != test.awaited || client.closed == test.awaited {
			t.Errorf("%+v: awaited is %t, closed is %t", test, got, client.closed)
		}
	}
}

// The next connection of a local session waits for the writes of the last one. If one of them is lost, it goes on. If one may
// still be applied, the session is over.
func TestLocalSessionAfterALostWrite(t *testing.T) {
	for _, lost := range []bool{true, false} {
		srv := newServer(t, func(o *Options) { o.LocalSessions.Enabled = true })
		first, second := srv.dial(), srv.dial()
		session := first.connect(wire.ConnectResponse{})
		first.write(1, wire.OpCreate, create("/a", 0))
		first.step()
		write := srv.takeSubmitted()
		second.requestSession(session)
		if !lost {
			srv.service.AbandonWrite(write)
		} else if srv.service.IsAwaited(write) {
			t.Error("the write of a closed connection is awaited")
		}
		srv.settle()
		if answered := len(second.out) > 0; !answered || (second.readConnectResponse().SessionID == session.SessionID) != lost {
			t.Errorf("lost is %t: the client was not answered (%t), or wrongly", lost, !answered)
		}
	}
}
