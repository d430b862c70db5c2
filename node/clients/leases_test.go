package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A grant shows that the leader has the report, but not that the session still existed when the report arrived.
func TestLateGrantRenewsNoLease(t *testing.T) {
	for delay, wantClosed := range map[time.Duration]bool{2 * time.Second: false, 3 * time.Second: true} {
		srv := newServer(t)
		client := srv.connected()
		srv.now += 7 * time.Second
		srv.sweep()
		srv.now += delay
		srv.service.ReadIndexConfirmed(srv.round)
		srv.sweep()
		if client.closed != wantClosed {
			t.Errorf("a report after 7 of 10 s was confirmed %v later; the client was disconnected: %t", delay, client.closed)
		}
	}
}

// No report is overdue after a hold, so the next periodic check would not look at the leases.
func TestHoldEndsWithACheckOfTheLeases(t *testing.T) {
	srv := newServer(t)
	old := srv.connected()
	srv.now += 5 * time.Second
	young := srv.connected()
	srv.service.HoldUntilLeader()
	srv.now += 4 * time.Second
	srv.service.SetMode(state.ReadWrite, false)
	if !old.closed || young.closed {
		t.Errorf("closed after 9 of 10 s: %t; after 4: %t", old.closed, young.closed)
	}
}

// The leader may have applied the transaction at once, and counted the timeout since then.
func TestSessionThatIsAppliedTooLateIsNotAnswered(t *testing.T) {
	for delay, wantSession := range map[time.Duration]bool{7 * time.Second: true, 9 * time.Second: false} {
		srv := newServer(t)
		client := srv.dial()
		client.requestSession(wire.ConnectResponse{})
		srv.now += delay
		srv.settle()
		if gotSession := client.readConnectResponse().SessionID != 0; gotSession != wantSession {
			t.Errorf("the session was applied after %v of 10 s; the client got it: %t", delay, gotSession)
		}
	}
}

func TestUpgradedSessionHasALease(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.LocalSessions = LocalSessions{Enabled: true, Upgrade: true} })
	client := srv.connected()
	ephemeral := create("/lock", 0)
	ephemeral[len(ephemeral)-1] = byte(wire.FlagEphemeral)
	client.write(1, wire.OpCreate, ephemeral)
	srv.settle()
	srv.sweep()
	srv.now += 9 * time.Second
	srv.service.DisconnectExpiringLeases(time.Second)
	if !client.closed {
		t.Error("the client is still connected, although no report has been confirmed for 9 of its 10 s")
	}
}
