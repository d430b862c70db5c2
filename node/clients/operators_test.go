package clients

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestHiddenTree checks that only operators see a tree that is being replaced, and that their commands can log in first.
func TestHiddenTree(t *testing.T) {
	srv := newServer(t, func(o *Options) {
		providers, err := auth.New(auth.Options{SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}) // super:test
		require.NoError(t, err)
		o.Auth = providers
	})
	srv.service.SetMode(state.Hidden, true)
	greet := func(req wire.ConnectRequest) (*peer, bool) {
		client := srv.dial()
		req.TimeoutMs, req.HasReadOnly = 10_000, true
		client.in = wire.EndFrame(req.Append(wire.BeginFrame(client.in)), 0)
		srv.settle()
		return client, client.readConnectResponse().SessionID != 0
	}
	for _, readOnly := range []bool{false, true} {
		if _, served := greet(wire.ConnectRequest{ReadOnly: readOnly}); served {
			t.Errorf("a client that is no operator has a session (read-only: %v)", readOnly)
		}
	}
	client, served := greet(wire.ConnectRequest{Operator: true})
	if !served {
		t.Fatal("a command cannot log in")
	}
	ask := func(want string) {
		t.Helper()
		client.write(1, wire.OpMirror, (&wire.MirrorRequest{}).Append(nil))
		client.write(2, wire.OpGetData, get("/"))
		srv.settle()
		if got := strings.Join(client.replies(), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	ask("1:-102 2:-102")
	client.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("super:test")}).Append(nil))
	srv.settle()
	client.replies()
	ask("1:0 2:0")
}

// TestOnlyOperatorsBecomeSuper: the scheme has no credentials.
func TestOnlyOperatorsBecomeSuper(t *testing.T) {
	srv := newServer(t)
	client := srv.dial()
	client.in = wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000, HasReadOnly: true, Operator: true}).Append(wire.BeginFrame(client.in)), 0)
	srv.settle()
	client.readConnectResponse()
	client.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(wire.SchemeOperator)}).Append(nil))
	srv.settle()
	if got := strings.Join(client.replies(), " "); got != "-4:-115" {
		t.Errorf("a client that is no operator got %s", got)
	}
}

// The server has no files, so NONODE (-101) shows that it has looked for them.
func TestAnAddressIsNoKey(t *testing.T) {
	type request struct {
		op   wire.OpCode
		body []byte
	}
	logIn := func(scheme, credentials string) request {
		return request{wire.OpAuth, (&wire.AuthPacket{Scheme: []byte(scheme), Auth: []byte(credentials)}).Append(nil)}
	}
	copyAll, promote := request{wire.OpCopy, (&wire.CopyRequest{}).Append(nil)}, logIn(wire.SchemeOperator, "")
	invite := func(flags wire.CreateFlags) []byte {
		return (&wire.CreateRequest{Path: []byte(tree.PathInvitations + "00"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermRead)), Flags: flags}).Append(nil)
	}
	lease := invite(wire.FlagEphemeral)
	leaseInMulti := wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpCreate), lease...))
	for name, test := range map[string]struct {
		requests      []request
		open, withKey string
	}{
		"copy":                 {[]request{copyAll}, "1:-101", "1:-102"},
		"copy after promotion": {[]request{promote, copyAll}, "1:-101", "1:-102"},
		"copy with a password": {[]request{logIn("digest", "super:test"), promote, copyAll}, "1:-101", "1:-101"},
		"lease":                {[]request{{wire.OpCreate2, lease}}, "1:0", "1:-102"},
		"lease in a multi":     {[]request{promote, {wire.OpMulti, leaseInMulti}}, "1:0", "1:-102"},
		"inviting a server":    {[]request{{wire.OpCreate2, invite(wire.FlagPersistent)}}, "1:0", "1:0"},
		"restore":              {[]request{{wire.OpMirror, (&wire.MirrorRequest{}).Append(nil)}}, "1:0", "1:0"},
	} {
		for needsKeys, want := range map[bool]string{false: test.open, true: test.withKey} {
			srv := newServer(t, func(o *Options) {
				providers, err := auth.New(auth.Options{SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}) // super:test
				require.NoError(t, err)
				o.Auth, o.PeersNeedKeys, o.Operators = providers, needsKeys, auth.AdminAddresses{netip.MustParsePrefix("10.0.0.1/32")}
			})
			client := srv.dial()
			client.in = wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000, HasReadOnly: true, Operator: true}).Append(wire.BeginFrame(client.in)), 0)
			srv.settle()
			client.readConnectResponse()
			var got []string
			for _, r := range test.requests {
				client.write(1, r.op, r.body)
				srv.settle()
				got = client.replies()
			}
			require.Equal(t, []string{want}, got, "%s; the servers need keys: %v", name, needsKeys)
		}
	}
}
