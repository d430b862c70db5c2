package clients

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func newServerWithHistory(t *testing.T, bytes int64, change ...func(*Options)) *server {
	srv := newServer(t, change...)
	srv.service.state.Current().Tree.KeepEvents(bytes)
	return srv
}

func replayEvents(o *Options) { o.ReplayEvents = true }

func renewalOfRoot(seen int64) []byte {
	return (&wire.SetWatches{RelativeZxid: seen, Recursive: wire.NewStrings("/")}).AppendPersistent(nil)
}

func exactRenewalOfRoot(seen int64) []byte { return watchreplay.Append(renewalOfRoot(seen), seen) }

// renew returns how many events come before the reply to a setWatches2, and whether that says "complete".
func (p *peer) renew(body []byte) (events int, complete bool) {
	p.srv.t.Helper()
	p.write(1, wire.OpSetWatches2, body)
	p.srv.settle()
	complete = bytes.HasSuffix(p.out, []byte(watchreplay.Complete))
	got := p.replies()
	if slices.Index(got, "1:0") != len(got)-1 || len(got) == 0 {
		p.srv.t.Fatalf("got %v, want events and then the reply", got)
	}
	return len(got) - 1, complete
}

// clientWithoutWatches returns a client without watches, and the zxid that it has seen.
func (srv *server) clientWithoutWatches() (*peer, int64) {
	client := srv.connected()
	return client, client.zxidOf(wire.OpGetData, get("/"))
}

// causeEvents causes this many events of about 1 KB.
func (p *peer) causeEvents(events int) {
	path := "/" + strings.Repeat("x", 1000)
	p.write(1, wire.OpCreate, create(path, 0))
	for range events - 1 {
		p.write(1, wire.OpSetData, set(path))
	}
	p.srv.settle()
	p.out = nil
}

func TestWhoGetsMissedEvents(t *testing.T) {
	for name, test := range map[string]struct {
		setting      bool
		historyBytes int64
		body         func(int64) []byte
		events       int
		complete     bool
		short        uint64
	}{
		"by default":              {historyBytes: 1 << 20, body: renewalOfRoot},
		"with the setting":        {setting: true, historyBytes: 1 << 20, body: renewalOfRoot, events: 30},
		"on request":              {historyBytes: 1 << 20, body: exactRenewalOfRoot, events: 30, complete: true},
		"what is left":            {setting: true, historyBytes: 4000, body: renewalOfRoot, events: 2, short: 1},
		"all or nothing":          {setting: true, historyBytes: 4000, body: exactRenewalOfRoot, short: 1},
		"without a history":       {body: exactRenewalOfRoot, short: 1},
		"a request for no events": {setting: true, historyBytes: 1 << 20, body: func(z int64) []byte { return watchreplay.Append(renewalOfRoot(z), 0) }},
	} {
		t.Run(name, func(t *testing.T) {
			var log bytes.Buffer
			srv := newServerWithHistory(t, test.historyBytes, func(o *Options) { o.ReplayEvents, o.Log = test.setting, zerolog.New(&log) })
			client, seen := srv.clientWithoutWatches()
			srv.connected().causeEvents(30)
			events, complete := client.renew(test.body(seen))
			if short := srv.service.Counters.ReplaysShort.Load(); events != test.events || complete != test.complete || short != test.short {
				t.Errorf("got %d events, complete: %t, %d short histories; want %+v", events, complete, short, test)
			}
			if srv.service.SweepTimeouts(0); test.short > 0 && test.historyBytes > 0 {
				logs(t, &log, "may have missed watch events", "watch_history_bytes", "watch_replays_short")
			}
		})
	}
}

func TestNoEventsFromBeforeTheSession(t *testing.T) {
	for _, kind := range []string{"global", "local", "upgraded"} {
		srv := newServerWithHistory(t, 1<<20, replayEvents, func(o *Options) { o.LocalSessions = LocalSessions{kind != "global", true} })
		writer := srv.connected()
		early := writer.zxidOf(wire.OpCreate, create("/a", 0))
		writer.zxidOf(wire.OpCreate, create("/before", 0))
		client, seen := srv.clientWithoutWatches()
		if kind == "upgraded" {
			ephemeral := wire.CreateRequest{Path: []byte("/e"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagEphemeral}
			seen = client.zxidOf(wire.OpCreate, ephemeral.Append(nil))
		}
		writer.zxidOf(wire.OpCreate, create("/during", 0))
		for _, body := range [][]byte{renewalOfRoot(0), renewalOfRoot(early), exactRenewalOfRoot(early), exactRenewalOfRoot(seen + 100)} {
			if events, complete := client.renew(body); events > 0 || complete {
				t.Errorf("%s session: got %d events, complete: %t, for a zxid outside of it", kind, events, complete)
			}
		}
		if events, complete := client.renew(exactRenewalOfRoot(seen)); events != 1 || !complete {
			t.Errorf("%s session: got %d events, complete: %t; want the one of its own time", kind, events, complete)
		}
	}
}

func TestReplayObeysTheACLsOfItsTime(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20)
	client, seen := srv.clientWithoutWatches()
	writer := srv.connected()
	adminOnly := wire.NewACLs(wire.WorldAnyone(wire.PermAdmin))
	writer.zxidOf(wire.OpCreate, (&wire.CreateRequest{Path: []byte("/a"), ACL: adminOnly}).Append(nil))
	writer.zxidOf(wire.OpSetACL, (&wire.SetACLRequest{Path: []byte("/a"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Version: -1}).Append(nil))
	writer.zxidOf(wire.OpSetData, set("/a"))
	if events, _ := client.renew(exactRenewalOfRoot(seen)); events != 1 {
		t.Errorf("got %d events, want only the one after the znode became readable", events)
	}
}

// A server disconnects the clients that earlier rules have refused, so that their recipes read everything again.
func TestCorrectedRulesCauseResync(t *testing.T) {
	srv := newSharedServer(t)
	srv.service.state.Current().Tree.KeepEvents(1 << 20)
	srv.setRules(ruleFor("/t/a", "typo"))
	client := srv.loggedInAs("a", "pw")
	client.expect(wire.OpGetData, get("/t/a"), wire.ErrNoAuth)
	seen := client.zxidOf(wire.OpGetData, get("/t/b"))
	srv.setRules(ruleFor("/t/a", "a"))
	if _, complete := client.renew(exactRenewalOfRoot(seen)); complete {
		t.Error("the client is told that it lacks nothing, although it has never read /t/a")
	}
}

func TestRolledBackServerClaimsNoCompleteReplay(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20)
	client, last := srv.clientWithoutWatches()
	srv.zxid = zxid.New(3, 0)
	srv.connected().causeEvents(1)
	for _, lost := range []int64{last + 1, int64(zxid.New(2, 1))} {
		if events, complete := client.renew(exactRenewalOfRoot(lost)); events > 0 || complete {
			t.Errorf("got %d events, complete: %t, after %#x, which the server has never had", events, complete, lost)
		}
	}
	if events, complete := client.renew(exactRenewalOfRoot(last)); events != 1 || !complete {
		t.Errorf("got %d events, complete: %t, after the last transaction of an earlier epoch", events, complete)
	}
}

func TestReplaysTakeTurnsAndHoldUpNoOtherClient(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20, func(o *Options) { o.CostlySteps = 4 })
	first, seen := srv.clientWithoutWatches()
	second, _ := srv.clientWithoutWatches()
	seen++ // the second session has begun
	srv.connected().causeEvents(500)
	for _, client := range []*peer{first, second} {
		client.write(1, wire.OpSetWatches2, exactRenewalOfRoot(seen))
		for client.step() {
		}
	}
	for _, client := range []*peer{first, second} {
		require.True(t, len(client.out) > 0 && client.conn.out.HasSources(), "a step must send a part of the replay")
	}
	require.True(t, srv.service.renewals.Idle(), "a replay must not keep its turn")
	first.sendSpace = 0
	srv.settle()
	if got := len(second.replies()); got != 501 {
		t.Errorf("behind a client that does not read, another one has got %d frames, want 501", got)
	}
	first.allowOutput(1 << 30)
	srv.settle()
	if got := len(first.replies()); got != 501 {
		t.Errorf("the slow client has got %d frames, want 501", got)
	}
}

func TestStalledReplaysCountAsUnreadOutput(t *testing.T) {
	const history = 1 << 20
	srv := newServerWithHistory(t, history)
	first, second, writer := srv.connected(), srv.connected(), srv.connected()
	seen := writer.zxidOf(wire.OpGetData, get("/"))
	writer.causeEvents(500)
	for _, client := range []*peer{first, second} {
		client.sendSpace = 0
		client.write(1, wire.OpSetWatches2, watchreplay.Append(
			(&wire.SetWatches{Persistent: wire.NewStrings("/" + strings.Repeat("x", 1000))}).AppendPersistent(nil), seen))
	}
	srv.settle()
	srv.service.SweepTimeouts(0)
	before := srv.service.unread.Bytes()
	other := "/" + strings.Repeat("y", 1000)
	writer.zxidOf(wire.OpCreate, create(other, 0))
	for range 1500 {
		writer.zxidOf(wire.OpSetData, set(other))
	}
	srv.service.SweepTimeouts(0)
	srv.service.SweepTimeouts(0)
	if more := srv.service.unread.Bytes() - before; more < 500_000 || more > 900_000 {
		t.Errorf("the 500 KB that two replays share count as %d bytes", more)
	}
	first.allowOutput(1 << 30)
	second.conn.abort()
	srv.settle()
	srv.service.SweepTimeouts(0)
	if got, left := len(first.replies()), srv.service.unread.Bytes(); got != 501 || left != 0 || srv.service.events.ReleaseEvictedEvents() > 0 {
		t.Errorf("got %d frames, want 501; %d bytes and %d chunks are still counted", got, left, srv.service.events.ReleaseEvictedEvents())
	}
}

func TestOnlyTheSettingLeavesOutOldEvents(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20, replayEvents)
	client, seen := srv.clientWithoutWatches()
	st := srv.service.state.Current()
	timeoutMs := int64(client.conn.terms.timeoutMs)
	for _, timeMs := range []int64{1, 2 * timeoutMs, 3 * timeoutMs} {
		srv.zxid++
		st.Zxid = srv.zxid
		st.Tree.Apply(srv.zxid, &tree.Transaction{Op: tree.OpSetData, TimeMs: timeMs, Body: set("/")}, nil, nil, &srv.result)
	}
	if events, _ := client.renew(renewalOfRoot(seen)); events != 2 {
		t.Errorf("with the setting, got %d events, want the two within twice the session timeout", events)
	}
	if events, complete := client.renew(exactRenewalOfRoot(seen)); events != 3 || !complete {
		t.Errorf("on request, got %d events, complete: %t; want all three", events, complete)
	}
}

func TestSettingFiresExistsForAVanishedZnode(t *testing.T) {
	srv := newServerWithHistory(t, 1<<20, replayEvents)
	client, seen := srv.clientWithoutWatches()
	writer := srv.connected()
	writer.zxidOf(wire.OpCreate, create("/a", 0))
	writer.zxidOf(wire.OpDelete, (&wire.PathVersionRequest{Path: []byte("/a"), Version: -1}).Append(nil))
	if events, _ := client.renew((&wire.SetWatches{RelativeZxid: seen, Exist: wire.NewStrings("/a")}).AppendPersistent(nil)); events != 1 {
		t.Errorf("got %d events, want the creation", events)
	}
}
