package clients

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestAuditedUser: a client that chooses the name "x,super" must not look like two users.
func TestAuditedUser(t *testing.T) {
	var users []string
	srv := newServer(t, func(o *Options) { o.Audit = func(e *Audited) { users = append(users, e.User) } })
	client := srv.dial()
	client.in = wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000}).Append(wire.BeginFrame(client.in)), 0)
	srv.settle()
	client.write(wire.XidAuth, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("x,super:p")}).Append(nil))
	client.write(1, wire.OpDelete, (&wire.PathVersionRequest{Path: []byte("/none")}).Append(nil))
	srv.settle()
	if len(users) != 1 || users[0] != "10.0.0.1,x\uFFFDsuper" {
		t.Errorf("got %q", users)
	}
}

func TestWritesThatTheLeaderRefusesAreAudited(t *testing.T) {
	var entries []string
	srv := newServer(t, func(o *Options) { o.Audit = func(e *Audited) { entries = append(entries, e.Operation+" "+e.Result) } })
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 0))
	client.stepAll()
	srv.refuseFirst(tree.RefusedGrowth)
	srv.settle()
	if want := []string{"create failure"}; !slices.Equal(entries, want) {
		t.Errorf("got %q, want %q", entries, want)
	}
}
