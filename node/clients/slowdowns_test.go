package clients

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// advanceTime lets time pass, and steps the connections whose time has come.
func (srv *server) advanceTime(d time.Duration) {
	for end := srv.now + d; srv.now < end; srv.settle() {
		srv.now += 10 * time.Millisecond
		for _, client := range srv.clients {
			client.awake = client.awake || (client.conn.wakeAt != 0 && client.conn.wakeAt <= srv.now)
		}
	}
}

func slowAll(t *testing.T, srv *server, rate float64, matches func(tree.Client) bool) {
	require.NoError(t, srv.service.AddSlowdown(Slowdown{Name: "all", Rate: rate, Left: time.Hour, Matches: matches}))
}

func anyone(tree.Client) bool { return true }

func TestSlowedConnectionsShareTheRate(t *testing.T) {
	srv := newServer(t)
	a, b, other := srv.connected(), srv.connected(), srv.connected()
	slowAll(t, srv, 10, func(c tree.Client) bool { return slices.Contains(c.Identities, "digest:batch") })
	for _, client := range []*peer{a, b} {
		client.write(0, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("batch:secret")}).Append(nil))
	}
	srv.settle()
	for _, client := range srv.clients {
		client.replies()
		for i := range int32(100) {
			client.write(i, wire.OpGetData, get("/"))
		}
	}
	srv.advanceTime(2 * time.Second)
	got := []int{len(a.replies()), len(b.replies()), len(other.replies())}
	if got[0] < 9 || got[1] < 9 || got[0]+got[1] > 21 || got[2] != 100 {
		t.Fatalf("replies in two seconds: %v", got)
	}
	srv.service.SweepTimeouts(time.Second)
	if active := srv.service.SweepTimeouts(time.Second); !slices.Contains(active, a.conn.session.Load()) {
		t.Error("the session of a client that waits would expire")
	}
	srv.service.RemoveSlowdown("all")
	if srv.settle(); got[0]+len(a.replies()) != 100 {
		t.Error("requests wait after the release")
	}
}

func TestASlowedConnectionStillGetsAnswers(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	slowAll(t, srv, 0.01, anyone)
	for i := range int32(100) {
		client.write(i, wire.OpGetData, get("/"))
	}
	srv.advanceTime(time.Duration(client.conn.terms.timeoutMs) * time.Millisecond)
	got := len(client.replies())
	if got < 5 || got > 6 {
		t.Errorf("%d replies within the session's timeout", got)
	}
	srv.now += time.Hour
	srv.service.expireSlowdowns(srv.now)
	if srv.advanceTime(time.Second); got+len(client.replies()) != 100 || len(srv.service.Slowdowns()) > 0 {
		t.Error("the slowdown does not end by itself")
	}
}

func TestNewSessionsAreSlowed(t *testing.T) {
	srv := newServer(t)
	slowAll(t, srv, 4, anyone)
	for range 3 {
		hello := wire.ConnectRequest{TimeoutMs: 60_000, Password: make([]byte, wire.PasswordBytes)}
		srv.dial().in = wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)
	}
	srv.settle()
	for want := 1; want <= 3; want++ {
		if got := srv.service.state.Current().Tree.SessionCount(); got != want {
			t.Fatalf("%d sessions, want %d", got, want)
		}
		srv.advanceTime(250 * time.Millisecond)
	}
}

// A timer in the past would make the connection spin.
func TestASlowedConnectionSetsATimerOnlyForItsTurn(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	slowAll(t, srv, 1, anyone)
	client.write(1, wire.OpGetData, get("/"))
	client.write(2, wire.OpGetData, get("/"))
	srv.settle()
	if next := client.conn.Step(); next.At <= srv.now {
		t.Errorf("while it waits for its turn: %+v", next)
	}
	srv.service.HoldUntilLeader()
	srv.now += 2 * time.Second
	if next := client.conn.Step(); next.At != 0 {
		t.Errorf("while it waits for a leader: %+v", next)
	}
}

func confirmation() []byte {
	return (&wire.LinearizableRequest{Op: wire.OpExists, Body: get("/")}).Append(nil)
}

func TestSlowingEndsNoLease(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	timeout := time.Duration(client.conn.terms.timeoutMs) * time.Millisecond
	client.call(wire.OpLinearizable, confirmation())
	slowAll(t, srv, 0.01, anyone)
	client.call(wire.OpGetData, get("/")) // takes the only turn
	for round := range 10 {
		for range 20 {
			client.write(2, wire.OpGetData, get("/"))
		}
		srv.advanceTime(timeout / 8)
		if got := len(client.replies()); got > 1 {
			t.Fatalf("round %d: %d requests of a holder were not slowed", round, got)
		}
		client.write(3, wire.OpLinearizable, confirmation())
		for sent := srv.now; !slices.Contains(client.replies(), "3:0"); srv.advanceTime(time.Millisecond) {
			if srv.now-sent > timeout/24 {
				t.Fatalf("round %d: the confirmation waits behind other requests", round)
			}
		}
	}
	check := (&wire.PathVersionRequest{Path: []byte("/"), Version: -1}).Append(wire.AppendMultiOp(nil, wire.OpCheck))
	if code := client.call(wire.OpMulti, wire.AppendMultiEnd(check)); code != "0" {
		t.Errorf("a confirmation by a check got %q", code)
	}
}

func TestAFloodOfConfirmationsIsSlowed(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	slowAll(t, srv, 0.01, anyone)
	for range 3 * exemptedMax {
		client.write(1, wire.OpLinearizable, confirmation())
	}
	srv.advanceTime(100 * time.Millisecond)
	if got := len(client.replies()); got > exemptedMax+1 {
		t.Errorf("%d have passed", got)
	}
}

func TestASlowedClientRestoresItsSessionAtOnce(t *testing.T) {
	srv := newServer(t)
	session := srv.dial().connect(wire.ConnectResponse{})
	slowAll(t, srv, 0.01, anyone)
	client := srv.dial()
	client.connect(session)
	for range 100 {
		client.write(1, wire.OpGetData, get("/"))
	}
	srv.settle()
	if got := len(client.replies()); got != restoringMax+1 {
		t.Errorf("%d requests have passed", got)
	}
}

func TestSlowedRequestsAreNotRefusedForWaiting(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle.RefuseWait = 100 * time.Millisecond })
	client := srv.connected()
	slowAll(t, srv, 1, anyone)
	for range 5 {
		client.write(1, wire.OpGetData, get("/"))
	}
	srv.advanceTime(2500 * time.Millisecond)
	srv.service.RemoveSlowdown("all")
	srv.settle()
	if got := client.replies(); !slices.Equal(got, slices.Repeat([]string{"1:0"}, 5)) {
		t.Errorf("got %q", got)
	}
}
