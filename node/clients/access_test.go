package clients

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/internal/policy"
	"github.com/zabkeeper/zabkeeper/internal/sasl"
	"github.com/zabkeeper/zabkeeper/node/auth"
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
	v := &sharedServer{}
	v.policy.Store(&policy.Policy{Passwords: sasl.NewDigestMD5(map[string]string{"a": "pw", "b": "pw"})})
	providers, err := auth.New(auth.Options{SASL: true, Policy: &v.policy})
	if err != nil {
		t.Fatal(err)
	}
	v.server = newServer(t, append(change, func(o *Options) {
		o.Auth = providers
		o.Log = zerolog.New(&v.log)
		o.Audit = func(e *Audited) {
			if e.AccessRule != "" {
				v.audited = append(v.audited, strings.Join([]string{e.Operation, e.Znode, e.Result, e.AccessRule}, " "))
			}
		}
	})...)
	p := v.connected()
	for _, path := range []string{"/t", "/t/a", "/t/b"} {
		p.expect(wire.OpCreate, create(path, 0), wire.OK)
	}
	return v
}

// ruleFor returns a rule whose writers are these SASL users.
func ruleFor(path string, users ...string) access.Rule {
	rule := access.Rule{Path: path}
	for _, user := range users {
		rule.Write = append(rule.Write, access.Member{Identity: access.Identity{Scheme: "sasl", ID: user}})
	}
	return rule
}

func (v *sharedServer) setRules(rules ...access.Rule) {
	next := *v.policy.Load()
	next.Rules = access.New(rules)
	v.policy.Store(&next)
}

// logged returns the lines that have this text, among those that the next sweep writes.
func (v *sharedServer) logged(text string) (lines []string) {
	v.log.Reset()
	v.s.Sweep(time.Second)
	v.settle()
	for line := range strings.Lines(v.log.String()) {
		if strings.Contains(line, text) {
			lines = append(lines, line)
		}
	}
	return lines
}

// as returns a client that has logged in.
func (v *sharedServer) as(user, password string) *peer {
	v.t.Helper()
	p := v.connected()
	p.logIn(user, password)
	return p
}

func (p *peer) logIn(user, password string) {
	p.v.t.Helper()
	login := sasl.NewDigestMD5Client(user, password)
	token, err := login.First()
	if err != nil {
		p.v.t.Fatal(err)
	}
	for done := false; !done; {
		p.write(1, wire.OpSASL, (&wire.SASLToken{Token: token}).Append(nil))
		p.v.settle()
		r := wire.NewReader(p.out[wire.FrameHeaderBytes+wire.ReplyHeaderBytes:])
		p.out = nil
		if token, done, err = login.Respond(r.Buffer()); err != nil {
			p.v.t.Fatalf("%s logs in with %s: %v", user, password, err)
		}
	}
}

// expect sends a request, and checks that its reply with this code is all that arrives.
func (p *peer) expect(op wire.OpCode, body []byte, want wire.ErrorCode) {
	p.v.t.Helper()
	p.write(1, op, body)
	p.v.settle()
	if got := p.replies(); !slices.Equal(got, []string{fmt.Sprintf("1:%d", want)}) {
		p.v.t.Errorf("%s %s: got %v, want the code %d", op, pathOf(op, body), got, want)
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
	v := newSharedServer(t)
	a, b, stranger := v.as("a", "pw"), v.as("b", "pw"), v.connected()
	v.setRules(ruleFor("/t/a", "a"))
	before := v.zxid
	for range 2 {
		b.expect(wire.OpSetData, set("/t/a"), wire.ErrNoAuth)
		b.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	}
	stranger.expect(wire.OpMulti, multiOfCreates("/t/b/n", "/t/a/n"), wire.ErrNoAuth)
	if v.zxid != before {
		t.Error("a refused write was proposed")
	}
	a.expect(wire.OpSetData, set("/t/a"), wire.OK)

	lines := v.logged("an access rule has refused")
	const first = `"identities":"ip:10.0.0.1 sasl:b","operation":"setData","path":"/t/a","rule":"/t/a","needs":"write"`
	if len(lines) != 3 || !strings.Contains(lines[0], first) {
		t.Errorf("want a line for each client and list, got %q", lines)
	}
	want := []string{"setData /t/a failure /t/a", "getData /t/a failure /t/a", "setData /t/a failure /t/a", "multiOperation /t/a/n failure /t/a"}
	if !slices.Equal(v.audited, want) || v.s.Counters.AccessRefused.Load() != 5 {
		t.Errorf("counted %d, and audited %q", v.s.Counters.AccessRefused.Load(), v.audited)
	}
}

func TestRefusedMultiNamesItsStep(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "a"))
	p := v.connected()
	p.write(1, wire.OpMulti, multiOfCreates("/t/b/n", "/t/a/n"))
	v.settle()
	if want := wire.AppendMultiEnd(wire.AppendMultiError(wire.AppendMultiError(nil, wire.OK), wire.ErrNoAuth)); !bytes.HasSuffix(p.out, want) {
		t.Errorf("got %x, want %x at its end", p.out, want)
	}
}

func TestTrialOnlyReports(t *testing.T) {
	v := newSharedServer(t)
	rule := ruleFor("/t/a", "a")
	rule.Trial = true
	v.setRules(rule)
	v.logged("")
	b := v.as("b", "pw")
	b.expect(wire.OpSetData, set("/t/a"), wire.OK)
	b.expect(wire.OpGetData, get("/t/a"), wire.OK)
	if lines := v.logged("would have refused"); len(lines) != 2 || v.audited != nil {
		t.Errorf("logged %q, and audited %q", lines, v.audited)
	}
}

func TestNoticesHaveALimit(t *testing.T) {
	v := newSharedServer(t)
	for i := range noticesMax + 10 {
		v.s.notices.add(notice{message: "noticed", who: fmt.Sprint(i)}, occasion{})
	}
	if lines := v.logged("noticed"); len(lines) != noticesMax {
		t.Errorf("%d lines", len(lines))
	}
	v.now += refusalEvery
	if len(v.logged("more clients in a minute")) != 1 || !v.s.notices.add(notice{message: "noticed", who: "0"}, occasion{}) {
		t.Error("after a minute, the log must say that it has left some out, and begin again")
	}
}

func TestMembersPassTheirParents(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/"), ruleFor("/t/a", "a"), ruleFor("/missing/a", "a"))
	a, b := v.as("a", "pw"), v.as("b", "pw")
	a.expect(wire.OpExists, get("/t"), wire.OK)
	a.expect(wire.OpCreate, create("/t", 0), wire.ErrNodeExists)
	if v.audited != nil {
		t.Errorf("audited %q", v.audited)
	}
	a.expect(wire.OpCreate, create("/missing", 0), wire.ErrNoAuth)
	a.expect(wire.OpGetChildren, get("/t"), wire.ErrNoAuth)
	b.expect(wire.OpExists, get("/t"), wire.ErrNoAuth)
	b.expect(wire.OpCreate, create("/t", 0), wire.ErrNoAuth)
}

// TestSharedRepliesObeyTheRules: b may see the Stat of /t/a/large, by which a server finds a shared reply, but not its data.
func TestSharedRepliesObeyTheRules(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "a"), ruleFor("/t/a/large/b", "b"))
	a, b := v.as("a", "pw"), v.as("b", "pw")
	a.expect(wire.OpCreate, create("/t/a/large", 100_000), wire.OK)
	for range 3 {
		a.expect(wire.OpGetData, get("/t/a/large"), wire.OK)
	}
	if shared := v.s.replies.find(wire.OpGetData, []byte("/t/a/large")); shared == nil || shared.body == nil {
		t.Fatal("the reply is not shared")
	}
	b.expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
	v.connected().expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
	v.setRules(ruleFor("/t/a"))
	a.expect(wire.OpGetData, get("/t/a/large"), wire.ErrNoAuth)
}

func TestEventsObeyTheRules(t *testing.T) {
	for _, count := range []int{1, 3000} { // one by one, and in a batch
		v := newSharedServer(t)
		v.setRules(ruleFor("/t/a", "a"))
		outsider, late := v.connected(), v.connected()
		outsider.expect(wire.OpAddWatch, recursiveWatch("/"), wire.OK)
		late.expect(wire.OpAddWatch, recursiveWatch("/t/a"), wire.OK)
		late.logIn("a", "pw")
		var paths []string
		for i := range count {
			paths = append(paths, fmt.Sprint("/t/a/", i))
		}
		v.as("a", "pw").expect(wire.OpMulti, multiOfCreates(append(paths, "/t/b/open")...), wire.OK)
		if outside, inside := len(outsider.replies()), len(late.replies()); outside != 1 || inside != count {
			t.Errorf("of %d hidden events and an open one, the outsider got %d and the member %d", count, outside, inside)
		}
	}
}

func TestNewRulesDisconnectRefusedClients(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "typo"))
	refused, watcher, bystander := v.as("a", "pw"), v.as("a", "pw"), v.as("b", "pw")
	refused.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	watcher.expect(wire.OpAddWatch, recursiveWatch("/t/a"), wire.OK)
	v.as("b", "pw").expect(wire.OpSetData, set("/t/b"), wire.OK)
	internal := v.connected()
	internal.c.from.Internal = true
	internal.expect(wire.OpSetData, set("/t/a"), wire.OK)

	same := *v.policy.Load()
	v.policy.Store(&same)
	if v.logged(""); refused.ended || watcher.ended {
		t.Error("a reload with the same rules has closed a connection")
	}
	v.setRules(ruleFor("/t/a", "a"))
	if v.logged(""); !refused.ended || !watcher.ended || bystander.ended {
		t.Errorf("closed: the refused client %v, the watcher %v, the bystander %v", refused.ended, watcher.ended, bystander.ended)
	}
}

func TestLogNamesUsersOfOldPasswords(t *testing.T) {
	v := newSharedServer(t)
	v.as("a", "pw")
	v.as("b", "pw")
	changed := sasl.NewDigestMD5(map[string]string{"a": "new", "b": "pw"})
	v.policy.Store(&policy.Policy{Passwords: changed.WithOld(map[string]string{"a": "pw"})})
	if lines := v.logged("password"); len(lines) != 1 || !strings.Contains(lines[0], `sasl:a","message":"a client still uses an old`) {
		t.Errorf("after the reload: %q", lines)
	}
	v.s.notices.forget()
	v.as("a", "new")
	if lines := v.logged("password"); lines != nil {
		t.Errorf("after a login with the new password: %q", lines)
	}
	v.as("a", "pw")
	if lines := v.logged("still uses an old password"); len(lines) != 1 {
		t.Errorf("after a login with the old password: %q", lines)
	}
	v.policy.Store(&policy.Policy{Passwords: changed})
	if lines := v.logged("no longer valid"); len(lines) != 1 {
		t.Errorf("after its removal: %q", lines)
	}
}

func TestLongMessagesHideNamesInsideRules(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "a"))
	page := v.dial()
	page.c.from.Internal = true
	if got := page.c.PathOf(&LongMessage{path: "/t/a/hidden"}); got != "/t/a/…" {
		t.Errorf("got %s", got)
	}
}

func TestReplayedEventsObeyTheRules(t *testing.T) {
	v := newSharedServer(t, replayEvents)
	v.s.state.Current().Tree.KeepEvents(1 << 20)
	v.connected().expect(wire.OpSetData, set("/t"), wire.OK) // the history begins
	outsider, seen := v.absent()
	member, memberSeen := v.absent()
	member.logIn("a", "pw")
	v.connected().expect(wire.OpMulti, multiOfCreates("/t/a/1", "/t/b/open", "/t/a/2"), wire.OK)
	v.setRules(ruleFor("/t/a", "a")) // those at the time of the replay count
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
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "a"))
	p := v.connected()
	p.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	p.logIn("a", "pw")
	p.expect(wire.OpGetData, get("/t/a"), wire.OK)
}

func TestRulesKnowTheNameForAnySASLUser(t *testing.T) {
	v := newSharedServer(t)
	v.setRules(ruleFor("/t/a", "anyone"))
	p := v.connected()
	if err := p.c.addIdentities([]tree.Identity{{Scheme: tree.SchemeAnyUser, ID: "anyone"}}); err != nil {
		t.Fatal(err)
	}
	p.expect(wire.OpGetData, get("/t/a"), wire.OK)
}
