package clients

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// pass lets time pass, and steps the connections whose time has come.
func (v *server) pass(d time.Duration) {
	for end := v.now + d; v.now < end; v.settle() {
		v.now += 10 * time.Millisecond
		for _, p := range v.clients {
			p.awake = p.awake || p.c.pace.due != 0 && p.c.pace.due <= v.now
		}
	}
}

func slowAll(t *testing.T, v *server, rate float64, matches func(tree.Client) bool) {
	if err := v.s.Slow(Slowdown{Name: "all", Rate: rate, Left: time.Hour, Matches: matches}); err != nil {
		t.Fatal(err)
	}
}

func anyone(tree.Client) bool { return true }

func TestSlowedConnectionsShareTheRate(t *testing.T) {
	v := newServer(t)
	a, b, other := v.connected(), v.connected(), v.connected()
	slowAll(t, v, 10, func(c tree.Client) bool { return slices.Contains(c.Identities, "digest:batch") })
	for _, p := range []*peer{a, b} {
		p.write(0, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("batch:secret")}).Append(nil))
	}
	v.settle()
	for _, p := range v.clients {
		p.replies()
		for i := range int32(100) {
			p.write(i, wire.OpGetData, get("/"))
		}
	}
	v.pass(2 * time.Second)
	got := []int{len(a.replies()), len(b.replies()), len(other.replies())}
	if got[0] < 9 || got[1] < 9 || got[0]+got[1] > 21 || got[2] != 100 {
		t.Fatalf("replies in two seconds: %v", got)
	}
	v.s.Sweep(time.Second)
	if heard := v.s.Sweep(time.Second); !slices.Contains(heard, a.c.session.Load()) {
		t.Error("the session of a client that waits would expire")
	}
	v.s.Release("all")
	if v.settle(); got[0]+len(a.replies()) != 100 {
		t.Error("requests wait after the release")
	}
}

func TestASlowedConnectionStillGetsAnswers(t *testing.T) {
	v := newServer(t)
	p := v.connected()
	slowAll(t, v, 0.01, anyone)
	for i := range int32(100) {
		p.write(i, wire.OpGetData, get("/"))
	}
	v.pass(time.Duration(p.c.timeoutMs) * time.Millisecond)
	got := len(p.replies())
	if got < 5 || got > 6 {
		t.Errorf("%d replies within the session's timeout", got)
	}
	v.now += time.Hour
	v.s.endSlowdowns(v.now)
	if v.pass(time.Second); got+len(p.replies()) != 100 || len(v.s.Slowdowns()) > 0 {
		t.Error("the slowdown does not end by itself")
	}
}

func TestNewSessionsAreSlowed(t *testing.T) {
	v := newServer(t)
	slowAll(t, v, 4, anyone)
	for range 3 {
		hello := wire.ConnectRequest{TimeoutMs: 60_000, Password: make([]byte, wire.PasswordBytes)}
		v.dial().in = wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)
	}
	v.settle()
	for want := 1; want <= 3; want++ {
		if got := v.s.state.Current().Tree.SessionCount(); got != want {
			t.Fatalf("%d sessions, want %d", got, want)
		}
		v.pass(250 * time.Millisecond)
	}
}

// A timer in the past would make the connection spin.
func TestASlowedConnectionSetsATimerOnlyForItsTurn(t *testing.T) {
	v := newServer(t)
	p := v.connected()
	slowAll(t, v, 1, anyone)
	p.write(1, wire.OpGetData, get("/"))
	p.write(2, wire.OpGetData, get("/"))
	v.settle()
	if next := p.c.Step(); next.At <= v.now {
		t.Errorf("while it waits for its turn: %+v", next)
	}
	v.s.Hold()
	v.now += 2 * time.Second
	if next := p.c.Step(); next.At != 0 {
		t.Errorf("while it waits for a leader: %+v", next)
	}
}
