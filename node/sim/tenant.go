package sim

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// tenant is a user of a shared cluster, with different logins on each connection. The name of a znode says who may use
// it, so the tenant knows whether each request should be allowed, without asking the code under test.
type tenant struct {
	c       *client
	team    string // the team whose password its sidecar has
	created int    // how many of its fixtures exist
	tenancy
}

// tenancy is the state of one connection of a tenant.
type tenancy struct {
	logsIn     bool     // its logins are under way
	users      []string // the users whose logins servers have confirmed
	trespasses bool     // it may log in as another team, and use the areas of others
	refused    bool     // an access rule has refused one of its requests

	versions map[string]int32 // by watched znode: the version that it has read, plus the number of events since
}

// mayBeUnmovable reports whether a sidecar may be unable to move the connection.
func (t tenancy) mayBeUnmovable() bool { return t.logsIn || t.trespasses }

// tenancy returns the state of the connection if the client's user is a tenant, and otherwise the zero value.
func (c *client) tenancy() tenancy {
	if t, isTenant := c.user.(*tenant); isTenant {
		return t.tenancy
	}
	return tenancy{}
}

const (
	areas   = "/area-"  // followed by a team; an access rule admits only that team
	vaults  = "/vault/" // followed by a user; an ACL admits only that user
	limited = "/limited"

	quotaBytes = 10
	loggingIn  = "login" // the call.kind of login requests
)

func (t *tenant) oneIn(n int) bool { return t.c.w.clientRand.IntN(n) == 0 }

func (t *tenant) oneOf(names []string) string { return names[t.c.w.clientRand.IntN(len(names))] }

// fixtures returns the znodes that the tenant creates first.
func (t *tenant) fixtures() []wire.CreateRequest {
	const quota = "/zookeeper/quota" + limited
	list := []wire.CreateRequest{
		{Path: []byte(areas + t.team), ACL: openACL},
		{Path: []byte("/vault"), ACL: openACL},
		{Path: []byte(limited), ACL: openACL},
		{Path: []byte(quota), ACL: openACL},
		{Path: []byte(quota + "/zookeeper_limits"), ACL: openACL, Data: fmt.Appendf(nil, "count=-1,bytes=-1=;byteHardLimit=%d", quotaBytes)},
		{Path: []byte(quota + "/zookeeper_stats"), ACL: openACL},
	}
	for _, user := range slices.Concat(teams, digestUsers) {
		list = append(list, wire.CreateRequest{Path: []byte(vaults + user), ACL: aclOf(user)})
	}
	return list
}

func (t *tenant) begin() {
	t.tenancy = tenancy{logsIn: true, versions: map[string]int32{}}
	for _, user := range digestUsers {
		if t.oneIn(2) {
			t.logInWithDigest(user)
		}
	}
	team := t.team
	if t.created > 0 { // its area exists
		t.trespasses = t.c.w.faulty && t.oneIn(3)
		if t.oneIn(4) {
			t.createFixturesThenWatch()
			return
		}
	}
	if t.trespasses {
		team = t.oneOf(teams)
	}
	t.continueSASLLogin(team, credentialsOf(team).Begin(), []byte{})
}

// sendExpectingSuccess sends a request that must succeed.
func (t *tenant) sendExpectingSuccess(kind string, op wire.OpCode, body []byte, then func(*wire.Reader)) {
	t.c.send(&call{kind: kind, onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		t.c.expectOKOr()(q, h, r)
		then(r)
	}}, op, body)
}

func (t *tenant) logInWithDigest(user string) {
	packet := wire.AuthPacket{Scheme: []byte("digest"), Auth: digestLoginOf(user)}
	t.sendExpectingSuccess(loggingIn, wire.OpAuth, packet.Append(nil), func(*wire.Reader) { t.users = append(t.users, user) })
}

func (t *tenant) continueSASLLogin(user string, login sasl.ClientConversation, token []byte) {
	t.sendExpectingSuccess(loggingIn, wire.OpSASL, (&wire.SASLToken{Token: token}).Append(nil), func(r *wire.Reader) {
		switch next, done, err := login.Respond(r.Buffer()); {
		case err != nil:
			t.c.w.fail("client %d cannot log in: %v", t.c.n, err)
		case done:
			t.users = append(t.users, user)
			t.createFixturesThenWatch()
		default:
			t.continueSASLLogin(user, login, next)
		}
	})
}

// createFixturesThenWatch creates the fixtures that may be missing, and then sets the watches.
func (t *tenant) createFixturesThenWatch() {
	if fixtures := t.fixtures(); t.created < len(fixtures) {
		t.c.send(&call{kind: "make", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
			t.c.expectOKOr(wire.ErrNodeExists)(q, h, r)
			t.created++
			t.createFixturesThenWatch()
		}}, wire.OpCreate, fixtures[t.created].Append(nil))
		return
	}
	for _, path := range append(t.areasInUse(), "/vault") {
		watch := wire.PathModeRequest{Path: []byte(path), Mode: int32(wire.WatchRecursive)}
		t.sendExpectingSuccess("listen", wire.OpAddWatch, watch.Append(nil), func(*wire.Reader) { t.logsIn = false })
	}
}

func (t *tenant) areasInUse() (paths []string) {
	for _, team := range teams {
		if t.trespasses || t.mayUse(areas+team) {
			paths = append(paths, areas+team)
		}
	}
	return paths
}

// mayUse reports whether the ACLs and the rules admit this connection to an area or a vault.
func (t *tenant) mayUse(path string) bool {
	if team, isArea := strings.CutPrefix(path, areas); isArea {
		return t.c.w.params.tenants.dryRun || slices.Contains(t.users, team)
	}
	return slices.Contains(t.users, strings.TrimPrefix(path, vaults))
}

func (t *tenant) onWatchEvent(_ zxid.Zxid, r *wire.Reader) {
	var ev wire.WatcherEvent
	ev.Decode(r)
	path := string(ev.Path)
	if !t.mayUse(path) {
		t.c.w.fail("client %d has logged in as %v, but gets an event for %s", t.c.n, t.users, path)
	}
	if _, known := t.versions[path]; known {
		t.versions[path]++
	}
}
