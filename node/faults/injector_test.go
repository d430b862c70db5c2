package faults

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]Faults{
		"":                                       {},
		"none":                                   {},
		"drop":                                   {Drop: true},
		"d:0":                                    {Drop: true},
		"propose:10s,acknowledge:20s,commit:30s": {Propose: 10 * time.Second, Acknowledge: 20 * time.Second, Commit: 30 * time.Second},
		"p:10::a:20::c:30":                       {Propose: 10 * time.Second, Acknowledge: 20 * time.Second, Commit: 30 * time.Second},
		"commit:1500ms, drop":                    {Commit: 1500 * time.Millisecond, Drop: true},
		"acknowledge:0s":                         {},
	} {
		got, err := Parse(text)
		if err != nil || got != want {
			t.Errorf("%q: got %+v, %v; want %+v", text, got, err, want)
		}
		if again, err := Parse(got.String()); err != nil || again != got {
			t.Errorf("%q is shown as %q and read back as %+v, %v", text, got, again, err)
		}
	}
	for _, text := range []string{"slow", "propose", "propose:", "propose:ten", "propose:-1s", "p:-1", "commit:5 apples"} {
		if got, err := Parse(text); !errors.Is(err, ErrFaults) {
			t.Errorf("%q: got %+v, %v; want a refusal", text, got, err)
		}
	}
}

// TestDelayedMessagesKeepOrder: messages after a delayed one wait too, except pings. Other links do not wait.
func TestDelayedMessagesKeepOrder(t *testing.T) {
	f := Faults{Propose: time.Hour, Acknowledge: time.Minute}
	var passed []zab.Message
	out := delayQueue{links: make(map[zab.LinkID][]delayed), pass: func(_ zab.LinkID, m []zab.Message) { passed = append(passed, m...) }}
	send := func(id zab.LinkID, m zab.Message) bool {
		before := len(passed)
		out.passOrDelay(id, []zab.Message{m}, f.sendDelay)
		return len(passed) > before
	}
	records := [][]byte{{1}}
	for _, c := range []struct {
		link       zab.LinkID
		m          zab.Message
		sentAtOnce bool
	}{
		{1, zab.Message{Kind: zab.Commit}, true},
		{1, zab.Message{Kind: zab.Proposal}, true}, // no records: it aligns a link
		{1, zab.Message{Kind: zab.Proposal, Runs: records}, false},
		{1, zab.Message{Kind: zab.Commit}, false},
		{1, zab.Message{Kind: zab.Ping}, true},
		{1, zab.Message{Kind: zab.Goodbye}, false},
		{2, zab.Message{Kind: zab.Commit}, true},
		{2, zab.Message{Kind: replica.TransactionRequest}, false},
		{3, zab.Message{Kind: zab.Acknowledge}, false},
		{3, zab.Message{Kind: zab.Pong}, true},
	} {
		if got := send(c.link, c.m); got != c.sentAtOnce {
			t.Errorf("%v on link %d: sent at once %v, want %v", c.m.Kind, c.link, got, c.sentAtOnce)
		}
	}
	f = Faults{}
	if send(1, zab.Message{Kind: zab.Commit}) {
		t.Error("a message overtook delayed ones after the faults were removed")
	}
	passed = nil
	if out.deliverDue(time.Now().Add(time.Minute)); len(passed) != 1 || passed[0].Kind != zab.Acknowledge {
		t.Errorf("after a minute, sent %+v", passed)
	}
	passed = nil
	if out.deliverDue(time.Now().Add(2 * time.Hour)); len(passed) != 5 {
		t.Errorf("in the end, sent %d messages, want 5", len(passed))
	}
}

type closeRecorder struct {
	transport
	closed []zab.LinkID
}

func (*closeRecorder) Send(zab.LinkID, []zab.Message) {}

func (c *closeRecorder) CloseLink(id zab.LinkID) { c.closed = append(c.closed, id) }

type discardingHandler struct{ peer.Handler }

func (discardingHandler) OnMessages(zab.LinkID, []*zab.Message) {}

// TestTooManyDelayedMessagesCloseLink, in both directions.
func TestTooManyDelayedMessagesCloseLink(t *testing.T) {
	i, p := New(Faults{Acknowledge: time.Hour, Commit: time.Hour}, discardingHandler{}), &closeRecorder{}
	i.SetTransport(p)
	var out []zab.Message
	var in []*zab.Message
	for range delayedMax + 1 {
		out, in = append(out, zab.Message{Kind: zab.Acknowledge, Zxid: 1}), append(in, &zab.Message{Kind: zab.Commit, Zxid: 1})
	}
	for _, id := range []zab.LinkID{1, 2, 3} {
		i.OnMessages(id, []*zab.Message{{Kind: zab.UpToDate}})
	}
	i.Send(1, out)
	i.OnMessages(2, in)
	i.Send(3, out[:delayedMax])
	if i.deliverDueMessages(time.Now()); !slices.Equal(p.closed, []zab.LinkID{1, 2}) {
		t.Errorf("closed links %v, want 1 and 2", p.closed)
	}
}

type messageRecorder struct {
	peer.Handler
	got []zab.Message
}

func (r *messageRecorder) OnMessages(_ zab.LinkID, messages []*zab.Message) {
	for _, m := range messages {
		r.got = append(r.got, *m)
	}
}

func TestDelaysSpareRecovery(t *testing.T) {
	follower := &messageRecorder{}
	i := New(Faults{Commit: time.Hour}, follower)
	i.OnMessages(1, []*zab.Message{
		{Kind: zab.Proposal, Commit: 3},
		{Kind: zab.UpToDate, Zxid: 5},
		{Kind: zab.Commit, Zxid: 5},
		{Kind: zab.Commit, Zxid: 6},
		{Kind: zab.Proposal, Commit: 7},
	})
	require.Equal(t, []zab.Message{
		{Kind: zab.Proposal, Commit: 3},
		{Kind: zab.UpToDate, Zxid: 5},
		{Kind: zab.Commit, Zxid: 5},
		{Kind: zab.Proposal, Commit: 5},
	}, follower.got)

	follower.got = nil
	i.deliverDueMessages(time.Now().Add(time.Hour))
	require.Equal(t, []zab.Message{{Kind: zab.Commit, Zxid: 6}, {Kind: zab.Commit, Zxid: 7}}, follower.got)
}
