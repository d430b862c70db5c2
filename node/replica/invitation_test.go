package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// testState is a state to which a test applies transactions one by one.
type testState struct {
	*State
	t *testing.T
}

func (a *testState) apply(txn []byte, timeMs int64) wire.ErrorCode {
	a.t.Helper()
	tree.StampTransaction(txn, tree.SettingExtendedTypes, timeMs)
	next := a.Zxid + 1
	if next == 1 {
		next = zxid.New(1, 0)
	}
	_, res := a.Apply(record.View(record.Append(nil, a.Chain, next, record.Transaction, txn)), nil)
	return res.Err
}

func (a *testState) invite(token Token, by tree.Identity, timeMs, ttlMs int64) wire.ErrorCode {
	req := wire.CreateRequest{Path: []byte(token.InvitationPath()), ACL: wire.NewACLs(SuperUserOnlyACL()),
		Flags: wire.FlagTTL, TTLMs: ttlMs}
	txn := tree.Transaction{Op: tree.OpCreateTTL, Identities: tree.NewIdentities([]tree.Identity{by}),
		Body: req.AppendTTL(nil)}
	return a.apply(tree.AppendTransaction(nil, &txn), timeMs)
}

func TestTokenAdmitsOneServer(t *testing.T) {
	s := &testState{NewState(), t}
	token, other := Token{1}, Token{2}
	first, second := zab.Incarnation{1}, zab.Incarnation{2}
	wantPermission := func(inc zab.Incarnation, proof []byte, wallMs int64, want roster.Permission) {
		t.Helper()
		if got := roster.JoinPermissionOf(s.Tree, inc, proof, wallMs); got != want {
			t.Errorf("permission %d, want %d", got, want)
		}
	}
	wantPermission(first, token.Proof(first), 0, roster.Uninvited)
	if code := s.invite(token, tree.Identity{Scheme: "digest", ID: "eve:x"}, 1000, 500); code != wire.ErrNoAuth {
		t.Errorf("a client invited a server: %v", code)
	}
	if code := s.invite(token, tree.Super, 1000, 500); code != wire.OK {
		t.Fatal(code)
	}
	wantPermission(first, token.Proof(first), 1500, roster.Invited)
	wantPermission(first, token.Proof(first), 1501, roster.Uninvited) // expired
	wantPermission(first, token.Proof(second), 1100, roster.Uninvited)
	wantPermission(first, other.Proof(first), 1100, roster.Uninvited)
	wantPermission(first, token.Proof(first)[:95], 1100, roster.Uninvited)
	wantPermission(first, nil, 1100, roster.Uninvited)

	// Both servers connect before the cluster has stored either.
	for _, inc := range []zab.Incarnation{first, second} {
		at := wire.EnsembleServer{Number: 4, Host: "h", QuorumPort: 1, ElectionPort: 2}
		s.apply(roster.RedeemInvitationTxn(&roster.Hello{Server: 4, At: at, Incarnation: inc, Proof: token.Proof(inc)}), 1200)
	}
	wantPermission(first, nil, 1<<40, roster.LetIn)
	wantPermission(second, token.Proof(second), 1200, roster.Uninvited)
}

// TestLeaseAdmitsNoServer: an ephemeral invitation is only for a copy through the client port.
func TestLeaseAdmitsNoServer(t *testing.T) {
	s := &testState{NewState(), t}
	token, inc := Token{1}, zab.Incarnation{1}
	s.apply(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateSession, Body: tree.AppendSessionBody(nil, 5, [16]byte{}, 0)}), 1000)
	session := uint64(s.Zxid)
	create := wire.CreateRequest{Path: []byte(token.InvitationPath()), ACL: wire.NewACLs(SuperUserOnlyACL()), Flags: wire.FlagEphemeral}
	by := tree.NewIdentities([]tree.Identity{tree.Super})
	if code := s.apply(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, Session: session, Identities: by, Body: create.Append(nil)}), 1000); code != wire.OK {
		t.Fatal(code)
	}
	if got := roster.JoinPermissionOf(s.Tree, inc, token.Proof(inc), 1000); got != roster.Uninvited {
		t.Errorf("permission %d, want %d", got, roster.Uninvited)
	}
}

// TestGuestsThatLeftLoseTheirPermission checks that backups by earlier versions leave nothing for long, and that
// a guest that is connected keeps its permission.
func TestGuestsThatLeftLoseTheirPermission(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	leader.opt.Reaping = ReaperOptions{Interval: 100, PerMinute: 600_000}
	connected, departed := zab.Incarnation{1}, zab.Incarnation{2}
	for inc, row := range map[zab.Incarnation]string{connected: "server.4=d:1:2", departed: "server.5=e:1:2"} {
		body := (&wire.CreateRequest{Path: []byte(roster.GuestPath(inc)), Data: []byte(row), ACL: wire.NewACLs(SuperUserOnlyACL())}).Append(nil)
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: body}))
	}
	leader.SetGuests([]zxid.ServerID{4})
	scans := func(n int) {
		for range n * 10 {
			leader.tick()
			leader.completeWrites(len(leader.disk))
		}
	}
	scans(guestMissedScansMax - 1)
	for _, inc := range []zab.Incarnation{connected, departed} {
		if got := roster.JoinPermissionOf(leader.State().Tree, inc, nil, 0); got != roster.LetIn {
			t.Errorf("after a short absence: permission %d", got)
		}
	}
	scans(2)
	if got := roster.JoinPermissionOf(leader.State().Tree, departed, nil, 0); got != roster.Uninvited {
		t.Errorf("a guest that has left: permission %d", got)
	}
	if got := roster.JoinPermissionOf(leader.State().Tree, connected, nil, 0); got != roster.LetIn {
		t.Errorf("a guest that is connected: permission %d", got)
	}
}
