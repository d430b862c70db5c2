package clients

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// sharedServer is a server whose policy the test changes. It has the users a and b, and the znodes /t, /t/a and /t/b.
type sharedServer struct {
	*server
	policy  policy.Current
	log     bytes.Buffer
	audited []string // the entries with a rule
}

func newSharedServer(t *testing.T, change ...func(*Options)) *sharedServer {
	srv := &sharedServer{}
	srv.policy.Store(&policy.Policy{Passwords: sasl.NewDigestMD5(map[string]string{"a": "pw", "b": "pw"})})
	providers, err := auth.New(auth.Options{SASL: true, Policy: &srv.policy})
	require.NoError(t, err)
	srv.server = newServer(t, append(change, func(o *Options) {
		o.Auth = providers
		o.Log = zerolog.New(&srv.log)
		o.Audit = func(e *Audited) {
			if e.AccessRule != "" {
				srv.audited = append(srv.audited, strings.Join([]string{e.Operation, e.Znode, e.Result, e.AccessRule}, " "))
			}
		}
	})...)
	client := srv.connected()
	for _, path := range []string{"/t", "/t/a", "/t/b"} {
		client.expect(wire.OpCreate, create(path, 0), wire.OK)
	}
	return srv
}

// ruleFor returns a rule whose writers are these SASL users.
func ruleFor(path string, users ...string) access.Rule {
	rule := access.Rule{Path: path}
	for _, user := range users {
		rule.Write = append(rule.Write, access.Member{Scheme: "sasl", ID: user})
	}
	return rule
}

func (srv *sharedServer) setRules(rules ...access.Rule) {
	next := *srv.policy.Load()
	next.Rules = access.New(rules)
	srv.policy.Store(&next)
}

// logged returns the lines that have this text, among those that the next sweep writes.
func (srv *sharedServer) logged(text string) (lines []string) {
	srv.log.Reset()
	srv.service.SweepTimeouts(time.Second)
	srv.settle()
	for line := range strings.Lines(srv.log.String()) {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

// loggedInAs returns a client that has logged in.
func (srv *sharedServer) loggedInAs(user, password string) *peer {
	srv.t.Helper()
	client := srv.connected()
	client.logIn(user, password)
	return client
}

func (p *peer) logIn(user, password string) {
	p.srv.t.Helper()
	login := sasl.NewDigestMD5Client(user, password)
	token, err := login.First()
	require.NoError(p.srv.t, err)
	for done := false; !done; {
		p.write(1, wire.OpSASL, (&wire.SASLToken{Token: token}).Append(nil))
		p.srv.settle()
		r := wire.NewReader(p.out[wire.FrameHeaderBytes+wire.ReplyHeaderBytes:])
		p.out = nil
		if token, done, err = login.Respond(r.Buffer()); err != nil {
			p.srv.t.Fatalf("%s logs in with %s: %v", user, password, err)
		}
	}
}

// expect sends a request, and checks that its reply with this code is all that arrives.
func (p *peer) expect(op wire.OpCode, body []byte, want wire.ErrorCode) {
	p.srv.t.Helper()
	p.write(1, op, body)
	p.srv.settle()
	if got := p.replies(); !slices.Equal(got, []string{fmt.Sprintf("1:%d", want)}) {
		p.srv.t.Errorf("%s %s: got %v, want the code %d", op, pipeline.PathOf(op, body), got, want)
	}
}

func multiOfCreates(paths ...string) (body []byte) {
	for _, path := range paths {
		body = append(wire.MultiHeader{Type: wire.OpCreate, Err: -1}.Append(body), create(path, 0)...)
	}
	return wire.AppendMultiEnd(body)
}

func recursiveWatch(path string) []byte {
	return (&wire.PathModeRequest{Path: []byte(path), Mode: int32(wire.WatchRecursive)}).Append(nil)
}

func TestRefusalsAreExplained(t *testing.T) {
	srv := newSharedServer(t)
	a, b, anonymous := srv.loggedInAs("a", "pw"), srv.loggedInAs("b", "pw"), srv.connected()
	srv.setRules(ruleFor("/t/a", "a"))
	before := srv.zxid
	for range 2 {
		b.expect(wire.OpSetData, set("/t/a"), wire.ErrNoAuth)
		b.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	}
	anonymous.expect(wire.OpMulti, multiOfCreates("/t/b/n", "/t/a/n"), wire.ErrNoAuth)
	if srv.zxid != before {
		t.Error("a refused write was proposed")
	}
	a.expect(wire.OpSetData, set("/t/a"), wire.OK)

	lines := srv.logged("an access rule has refused")
	const first = `"identities":"ip:10.0.0.1 sasl:b","operation":"setData","path":"/t/a","rule":"/t/a","needs":"write"`
	if len(lines) != 3 || !strings.Contains(lines[0], first) {
		t.Errorf("want a line for each client and list, got %q", lines)
	}
	want := []string{"setData /t/a failure /t/a", "getData /t/a failure /t/a", "setData /t/a failure /t/a", "multiOperation /t/a/n failure /t/a"}
	if !slices.Equal(srv.audited, want) || srv.service.Counters.AccessRefused.Load() != 5 {
		t.Errorf("counted %d, and audited %q", srv.service.Counters.AccessRefused.Load(), srv.audited)
	}
}

func TestRefusedMultiNamesItsStep(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "a"))
	client := srv.connected()
	client.write(1, wire.OpMulti, multiOfCreates("/t/b/n", "/t/a/n"))
	srv.settle()
	if want := wire.AppendMultiEnd(wire.AppendMultiError(wire.AppendMultiError(nil, wire.OK), wire.ErrNoAuth)); !bytes.HasSuffix(client.out, want) {
		t.Errorf("got %x, want %x at its end", client.out, want)
	}
}

func TestTrialOnlyReports(t *testing.T) {
	srv := newSharedServer(t)
	rule := ruleFor("/t/a", "a")
	rule.Trial = true
	srv.setRules(rule)
	srv.logged("")
	b := srv.loggedInAs("b", "pw")
	b.expect(wire.OpSetData, set("/t/a"), wire.OK)
	b.expect(wire.OpGetData, get("/t/a"), wire.OK)
	if lines := srv.logged("would have refused"); len(lines) != 2 || srv.audited != nil {
		t.Errorf("logged %q, and audited %q", lines, srv.audited)
	}
}

func TestTrialReportsOnlyMissingParents(t *testing.T) {
	srv := newSharedServer(t)
	rules := []access.Rule{ruleFor("/"), ruleFor("/t/a", "a"), ruleFor("/missing/a", "a")}
	for i := range rules {
		rules[i].Trial = true
	}
	srv.setRules(rules...)
	a := srv.loggedInAs("a", "pw")
	a.expect(wire.OpCreate, create("/t", 0), wire.ErrNodeExists)
	require.Zero(t, srv.service.Counters.AccessTrials.Load())
	a.expect(wire.OpCreate, create("/missing", 0), wire.OK)
	require.Len(t, srv.logged(`"path":"/missing"`), 1)
	a.expect(wire.OpMulti, multiOfCreates("/t"), wire.OK) // a multi gets no NodeExists from the rules
	require.EqualValues(t, 2, srv.service.Counters.AccessTrials.Load())
	require.Empty(t, srv.audited)
}

func TestMembersSeeThatTheParentsOfTheirSubtreeExist(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/"), ruleFor("/t/a", "a"), ruleFor("/missing/a", "a"))
	a, b := srv.loggedInAs("a", "pw"), srv.loggedInAs("b", "pw")
	a.expect(wire.OpExists, get("/t"), wire.OK)
	a.expect(wire.OpCreate, create("/t", 0), wire.ErrNodeExists)
	if srv.audited != nil {
		t.Errorf("audited %q", srv.audited)
	}
	a.expect(wire.OpCreate, create("/missing", 0), wire.ErrNoAuth)
	a.expect(wire.OpGetChildren, get("/t"), wire.ErrNoAuth)
	b.expect(wire.OpExists, get("/t"), wire.ErrNoAuth)
	b.expect(wire.OpCreate, create("/t", 0), wire.ErrNoAuth)
}

// TestSharedRepliesObeyTheRules: b may see the Stat of /t/a/large, by which a server finds a shared reply, but not its data.
func TestSharedRepliesObeyTheRules(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "a"), ruleFor("/t/a/large/b", "b"))
	a, b := srv.loggedInAs("a", "pw"), srv.loggedInAs("b", "pw")
	a.expect(wire.OpCreate, create("/t/a/large", 100_000), wire.OK)
	for range 3 {
		a.expect(wire.OpGetData, get("/t/a/large"), wire.OK)
	}
	if !a.isShared(wire.OpGetData, "/t/a/large") {
		t.Fatal("the reply is not shared")
	}
	b.expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
	srv.connected().expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
	srv.setRules(ruleFor("/t/a"))
	a.expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
}

func TestEventsObeyTheRules(t *testing.T) {
	for _, count := range []int{1, 3000} { // one by one, and in a batch
		srv := newSharedServer(t)
		srv.setRules(ruleFor("/t/a", "a"))
		outsider, late := srv.connected(), srv.connected()
		outsider.expect(wire.OpAddWatch, recursiveWatch("/"), wire.OK)
		late.expect(wire.OpAddWatch, recursiveWatch("/t/a"), wire.OK)
		late.logIn("a", "pw")
		var paths []string
		for i := range count {
			paths = append(paths, fmt.Sprint("/t/a/", i))
		}
		srv.loggedInAs("a", "pw").expect(wire.OpMulti, multiOfCreates(append(paths, "/t/b/open")...), wire.OK)
		if outside, inside := len(outsider.replies()), len(late.replies()); outside != 1 || inside != count {
			t.Errorf("of %d hidden events and an open one, the outsider got %d and the member %d", count, outside, inside)
		}
	}
}

func TestNewRulesDisconnectRefusedClients(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "typo"))
	refused, watcher, bystander := srv.loggedInAs("a", "pw"), srv.loggedInAs("a", "pw"), srv.loggedInAs("b", "pw")
	refused.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	watcher.expect(wire.OpAddWatch, recursiveWatch("/t/a"), wire.OK)
	srv.loggedInAs("b", "pw").expect(wire.OpSetData, set("/t/b"), wire.OK)
	internal := srv.connected()
	internal.conn.client.Connection().Internal = true
	internal.expect(wire.OpSetData, set("/t/a"), wire.OK)

	same := *srv.policy.Load()
	srv.policy.Store(&same)
	if srv.logged(""); refused.writeClosed || watcher.writeClosed {
		t.Error("a reload with the same rules has closed a connection")
	}
	srv.setRules(ruleFor("/t/a", "a"))
	if srv.logged(""); !refused.writeClosed || !watcher.writeClosed || bystander.writeClosed {
		t.Errorf("closed: the refused client %v, the watcher %v, the bystander %v", refused.writeClosed, watcher.writeClosed, bystander.writeClosed)
	}
}

func TestLogNamesUsersOfOldPasswords(t *testing.T) {
	srv := newSharedServer(t)
	srv.loggedInAs("a", "pw")
	srv.loggedInAs("b", "pw")
	changed := sasl.NewDigestMD5(map[string]string{"a": "new", "b": "pw"})
	srv.policy.Store(&policy.Policy{Passwords: changed.WithOld(map[string]string{"a": "pw"})})
	if lines := srv.logged("password"); len(lines) != 1 || !strings.Contains(lines[0], `sasl:a","message":"a client still uses an old`) {
		t.Errorf("after the reload: %q", lines)
	}
	srv.service.log.ResetNoticeRateLimits()
	srv.loggedInAs("a", "new")
	if lines := srv.logged("password"); lines != nil {
		t.Errorf("after a login with the new password: %q", lines)
	}
	srv.loggedInAs("a", "pw")
	if lines := srv.logged("still uses an old password"); len(lines) != 1 {
		t.Errorf("after a login with the old password: %q", lines)
	}
	srv.policy.Store(&policy.Policy{Passwords: changed})
	if lines := srv.logged("no longer valid"); len(lines) != 1 {
		t.Errorf("after its removal: %q", lines)
	}
}

func TestReloadDisconnectsOnlyRemovedUsers(t *testing.T) {
	srv := newSharedServer(t)
	removed, changed, anonymous := srv.loggedInAs("a", "pw"), srv.loggedInAs("b", "pw"), srv.connected()
	srv.policy.Store(&policy.Policy{Passwords: sasl.NewDigestMD5(map[string]string{"b": "new"})})
	require.Len(t, srv.logged("has removed its user"), 1)
	require.True(t, removed.writeClosed)
	changed.expect(wire.OpSetData, set("/t/b"), wire.OK)

	srv.policy.Store(new(policy.Policy))
	srv.logged("")
	require.True(t, changed.writeClosed, "the last user was removed")
	require.False(t, anonymous.writeClosed)
}

func TestCreateParentsStopsAtTheClientsRule(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/", "b"), ruleFor("/teams/a", "a"), ruleFor("/t/new", "a"))
	withParents := func(path string) []byte { return append(create(path, 0), make([]byte, 8)...) }
	inMulti := func(path string) []byte {
		return wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpCreateParents), withParents(path)...))
	}
	a := srv.loggedInAs("a", "pw")
	a.expect(wire.OpCreateParents, withParents("/teams/a/x"), wire.ErrNoAuth)
	a.write(1, wire.OpMulti, inMulti("/teams/a/x"))
	srv.settle()
	a.replies()
	require.False(t, srv.service.znodeExists([]byte("/teams")))

	// The write before it begins a step that does not lock the state.
	a.write(1, wire.OpCreate, create("/t/new", 0))
	a.write(2, wire.OpCreateParents, withParents("/t/new/x/y"))
	srv.settle()
	require.Equal(t, []string{"1:0", "2:0"}, a.replies())

	srv.loggedInAs("b", "pw").expect(wire.OpCreate, create("/teams", 0), wire.OK)
	a.expect(wire.OpMulti, inMulti("/teams/a/x"), wire.OK)
	require.True(t, srv.service.znodeExists([]byte("/teams/a/x")))
}

func TestLongMessagesHideNamesInsideRules(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "a"))
	page := srv.dial()
	page.conn.client.Connection().Internal = true
	srv.service.log.LogOversized("reply", clientlog.LongReply, "", clientlog.Details{Path: "/t/a/hidden"})
	if got := page.conn.RedactedPathOf(&srv.service.LongMessages(time.Minute)[0]); got != "/t/a/…" {
		t.Errorf("got %s", got)
	}
}

func TestReplayedEventsObeyTheRules(t *testing.T) {
	srv := newSharedServer(t, replayEvents)
	srv.service.state.Current().Tree.KeepEvents(1 << 20)
	srv.connected().expect(wire.OpSetData, set("/t"), wire.OK) // the history begins
	outsider, seen := srv.clientWithoutWatches()
	member, memberSeen := srv.clientWithoutWatches()
	member.logIn("a", "pw")
	srv.connected().expect(wire.OpMulti, multiOfCreates("/t/a/1", "/t/b/open", "/t/a/2"), wire.OK)
	srv.setRules(ruleFor("/t/a", "a")) // those at the time of the replay count
	outside, _ := outsider.renew(renewalOfRoot(seen))
	inside, _ := member.renew(renewalOfRoot(memberSeen))
	if outside != 1 || inside != 3 {
		t.Errorf("of two hidden events and an open one, the outsider got %d and the member %d", outside, inside)
	}
	if events, _ := outsider.renew(exactRenewalOfRoot(seen)); events != 0 {
		t.Errorf("on request, the outsider got %d events, want none", events)
	}
}

func TestLoginCountsAfterARefusal(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "a"))
	client := srv.connected()
	client.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	client.logIn("a", "pw")
	client.expect(wire.OpGetData, get("/t/a"), wire.OK)
}

func TestRulesKnowTheNameForAnySASLUser(t *testing.T) {
	srv := newSharedServer(t)
	srv.setRules(ruleFor("/t/a", "anyone"))
	client := srv.connected()
	require.True(t, client.conn.client.AddCertificateIdentities([]tree.Identity{{Scheme: tree.SchemeAnyUser, ID: "anyone"}}, nil))
	client.expect(wire.OpGetData, get("/t/a"), wire.OK)
}
