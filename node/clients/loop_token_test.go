package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestStalledLoopSilencesConnections(t *testing.T) {
	const period = 125 * time.Millisecond
	srv := newServer(t)
	client := srv.connected()
	answersPing := func() bool {
		client.write(wire.XidPing, wire.OpPing, nil)
		client.awake = true // as its timer would
		srv.settle()
		return len(client.replies()) > 0
	}
	srv.service.DisconnectExpiringLeases(period)
	srv.now += loopTokenPeriods * period
	if !answersPing() {
		t.Fatal("no answer while the loop token is valid")
	}
	srv.now += time.Second
	if answersPing() || client.closed {
		t.Fatalf("an answer without the loop, or the connection was closed (%t) early in its lease", client.closed)
	}
	srv.service.DisconnectExpiringLeases(period)
	if srv.settle(); len(client.replies()) != 1 {
		t.Fatal("the waiting ping was not answered when the loop returned")
	}

	srv.now += 7 * time.Second
	if answersPing() || client.closed {
		t.Fatalf("an answer without the loop, or the connection was closed (%t) before the loop could return", client.closed)
	}
	srv.now += 2 * period
	if answersPing() || !client.closed {
		t.Error("the connection is open after 8 of its lease's 10 s")
	}
}

// After a pause of the process, the loop may run before a connection sees its request.
func TestReturningLoopEndsLeasesThatAreOver(t *testing.T) {
	srv := newServer(t)
	old := srv.connected()
	srv.service.DisconnectExpiringLeases(time.Second)
	srv.now += 3 * time.Second
	young := srv.connected()
	srv.now += 7 * time.Second
	if srv.service.DisconnectExpiringLeases(time.Second); !old.closed || young.closed {
		t.Errorf("closed after 10 of 10 s: %t; after 7: %t", old.closed, young.closed)
	}
}

// The server may have been cut off during its pause, and needs two periods to notice that.
func TestReturningLoopEndsLeasesThatAreNearlyOver(t *testing.T) {
	const period = 125 * time.Millisecond
	srv := newServer(t)
	client := srv.connected()
	srv.service.DisconnectExpiringLeases(period)
	srv.now += 10*time.Second - period
	if srv.service.DisconnectExpiringLeases(period); !client.closed {
		t.Error("the connection stays open, and would get answers after its lease")
	}
}

// The records up to a read index may wait for a stalled disk. The grant is proof enough.
func TestGrantRenewsTheLease(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	for range 20 {
		srv.now += time.Second
		srv.service.DisconnectExpiringLeases(time.Second / 2)
		client.write(wire.XidPing, wire.OpPing, nil)
		client.step()
		srv.sweep()
		srv.service.ReadIndexConfirmed(srv.round)
		srv.round++
	}
	if client.closed {
		t.Error("the client was disconnected, although the leader has confirmed every report")
	}
}

// A removed server holds no client, but a connection stays until its last answers have left. Reports from around the loss of
// the leader may be lost, so the grants of the next one must not renew its lease.
func TestClosedServerRenewsNoLease(t *testing.T) {
	for _, reportsWhileClosed := range []bool{false, true} {
		srv := newServer(t)
		client := srv.connected()
		began := client.conn.LeaseStart()
		client.sendSpace = 0
		srv.now += time.Second
		client.write(wire.XidPing, wire.OpPing, nil)
		client.step()
		if !reportsWhileClosed {
			srv.sweep()
		}
		srv.service.SetMode(state.Closed, true)
		srv.sweep()
		srv.grantReadIndex()
		srv.sweep()
		if got := client.conn.LeaseStart(); got != began {
			t.Errorf("reported while closed: %v; the lease begins at %v, want %v", reportsWhileClosed, got, began)
		}
	}
}

func TestAbandonedAttachIsDropped(t *testing.T) {
	for _, local := range []bool{false, true} {
		srv := newServer(t, func(o *Options) { o.LocalSessions.Enabled = local })
		current, stale := srv.dial(), srv.dial()
		session := current.connect(wire.ConnectResponse{})
		stale.hungUp = true
		if answer := stale.connect(session); answer.SessionID != 0 || !stale.closed || current.writeClosed || current.closed {
			t.Errorf("local %t: the request of a client that had left got session %x; its new connection was closed: %t",
				local, answer.SessionID, current.writeClosed || current.closed)
		}
	}
}

// Prompt grants say nothing about a silent client, and the record that ends its session may be among those that wait.
func TestLaggingServerEndsTheLeaseOfASilentClient(t *testing.T) {
	for _, lags := range []bool{false, true} {
		srv := newServer(t)
		client := srv.connected()
		for range 10 {
			srv.sweep()
			if lags {
				srv.service.ReadIndexConfirmed(srv.round)
				srv.round++
			} else {
				srv.grantReadIndex()
			}
			srv.now += 900 * time.Millisecond
			srv.service.DisconnectExpiringLeases(time.Second / 2)
		}
		if client.closed != lags {
			t.Errorf("the server lags: %t; it has disconnected a client that was silent for 9 of its 10 s: %t", lags, client.closed)
		}
	}
}

// The sender needs no event loop, and a slow reader can keep it busy with a long queue for longer than a session lasts.
func TestQueuedReadsDoNotOutlastTheLease(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.RequestsPerClient = 50 })
	client := srv.connected()
	client.call(wire.OpCreate, create("/large", 300_000))
	client.sendSpace = 0
	for xid := range int32(100) {
		client.write(xid, wire.OpGetData, get("/large"))
	}
	srv.service.DisconnectExpiringLeases(125 * time.Millisecond)
	srv.advanceTime(2 * flowcontrol.ReaderTimeout)
	for second := 1; second <= 9; second++ {
		client.allowOutput(310_000)
		srv.advanceTime(time.Second)
		if second < 8 && client.closed {
			t.Fatalf("the connection was closed after %d of its lease's 10 s", second)
		}
	}
	if !client.closed {
		t.Error("the client still gets answers after 9 of its lease's 10 s, although the event loop has stalled")
	}
}
