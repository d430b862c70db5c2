package clients

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestHiddenTree checks that only operators see a tree that is being replaced, and that their commands can log in first.
func TestHiddenTree(t *testing.T) {
	v := newServer(t, func(o *Options) {
		providers, err := auth.New(auth.Options{SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}) // super:test
		if err != nil {
			t.Fatal(err)
		}
		o.Auth = providers
	})
	v.s.SetMode(state.Hidden, true)
	greet := func(req wire.ConnectRequest) (*peer, bool) {
		p := v.dial()
		req.TimeoutMs, req.HasReadOnly = 10_000, true
		p.in = wire.EndFrame(req.Append(wire.BeginFrame(p.in)), 0)
		v.settle()
		return p, p.welcome().SessionID != 0
	}
	for _, readOnly := range []bool{false, true} {
		if _, served := greet(wire.ConnectRequest{ReadOnly: readOnly}); served {
			t.Errorf("a client that is no operator has a session (read-only: %v)", readOnly)
		}
	}
	p, served := greet(wire.ConnectRequest{Operator: true})
	if !served {
		t.Fatal("a command cannot log in")
	}
	ask := func(want string) {
		t.Helper()
		p.write(1, wire.OpMirror, (&wire.MirrorRequest{}).Append(nil))
		p.write(2, wire.OpGetData, get("/"))
		v.settle()
		if got := strings.Join(p.replies(), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	ask("1:-102 2:-102")
	p.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("super:test")}).Append(nil))
	v.settle()
	p.replies()
	ask("1:0 2:0")
}

// TestLocalSessionsBeganHere: otherwise an interrupted copy could not continue with local sessions.
func TestLocalSessionsBeganHere(t *testing.T) {
	if v := newServer(t); !v.s.beganHere(tree.LocalSessionBit | 5) {
		t.Error("a session of this cluster counts as one of the original")
	}
}

// TestOnlyOperatorsBecomeSuper: the scheme has no credentials.
func TestOnlyOperatorsBecomeSuper(t *testing.T) {
	v := newServer(t)
	p := v.dial()
	p.in = wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000, HasReadOnly: true, Operator: true}).Append(wire.BeginFrame(p.in)), 0)
	v.settle()
	p.welcome()
	p.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(wire.SchemeOperator)}).Append(nil))
	v.settle()
	if got := strings.Join(p.replies(), " "); got != "-4:-115" {
		t.Errorf("a client that is no operator got %s", got)
	}
}
