package tree

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

var watchAll = &wire.SetWatches{Recursive: wire.NewStrings("/")}

// drain returns what is left of a cursor, which may be nil.
func drain(m *MissedEvents) (events []firedEvent) {
	for m != nil && !m.Done() {
		m.Step(100, func(ev *Event) { events = append(events, firedEvent{1, ev.Type, strings.Clone(ev.Path), ev.Zxid}) })
	}
	return events
}

func newFixtureWithHistory(t *testing.T, bytes int64) *fixture {
	f := newFixture(t)
	f.tree.KeepEvents(bytes)
	return f
}

func (f *fixture) changeAtRandom(r *rand.Rand) {
	path := func() string { return []string{"/a", "/a/b", "/a/b/c", "/ab", "/b", "/b/c"}[r.IntN(6)] }
	switch r.IntN(8) {
	case 0, 1, 2:
		f.create(path(), "", []wire.CreateFlags{wire.FlagPersistent, wire.FlagEphemeral}[r.IntN(2)])
	case 3:
		f.delete(path(), -1)
	case 4, 5:
		f.set(path(), "x", -1)
	case 6:
		f.apply(OpMulti, multiBody(subOp{wire.OpSetData, setBody(path(), "", -1)}, subOp{wire.OpDelete, pathVersion(path(), -1)}))
	default:
		f.apply(OpCloseSession, nil)
		f.session = f.newSession()
	}
}

func TestMissedEventsEqualLiveEvents(t *testing.T) {
	for name, req := range map[string]*wire.SetWatches{
		"root":        watchAll,
		"prefix":      {Recursive: wire.NewStrings("/a", "", "/b/")},
		"persistent":  {Persistent: wire.NewStrings("/", "/a/b")},
		"overlapping": {Persistent: wire.NewStrings("/a"), Recursive: wire.NewStrings("/a", "/a/b")},
	} {
		f, r := newFixtureWithHistory(t, 8000), rand.New(rand.NewPCG(1, 2))
		f.tree.WatchRequest(f.watches, 1, wire.OpSetWatches2, req.AppendPersistent(nil), f, nil)
		var cursors []*MissedEvents
		var wanted [][]firedEvent
		for range 60 {
			absence := Absence{Since: f.lastZxid}
			for range r.IntN(100) {
				f.changeAtRandom(r)
			}
			if !f.tree.HasEvents(absence) {
				t.Fatalf("%s: the history lacks the last %d transactions", name, f.lastZxid-absence.Since)
			}
			cursors, wanted = append(cursors, f.tree.MissedEvents(req, absence)), append(wanted, f.takeEvents())
		}
		for i, m := range cursors { // the history has long dropped what most of them read
			if got := drain(m); !slices.Equal(got, wanted[i]) {
				t.Fatalf("%s: replay %d has %v, want %v", name, i, got, wanted[i])
			}
		}
	}
}

func TestHistoryIsBounded(t *testing.T) {
	const limit = 100_000
	f := newFixtureWithHistory(t, limit)
	start := f.lastZxid
	check := func(after string) {
		t.Helper()
		if used, _ := f.tree.KeptEventBytes(); used > limit+limit/4 {
			t.Fatalf("the history has %d bytes after %s", used, after)
		}
	}
	for i := range 2000 {
		own := wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: fmt.Sprintf("user%d:x", i)}})
		f.apply(OpMulti, multiBody(subOp{wire.OpCreate, createBody("/a", "", 0, own)}, subOp{wire.OpDelete, pathVersion("/missing", -1)}))
	}
	check("failed multis with new ACLs")
	f.mustCreate("/a", "", 0)
	steps := slices.Repeat([]subOp{{wire.OpSetData, setBody("/a", "", -1)}}, 10_000)
	f.apply(OpMulti, multiBody(append(steps, subOp{wire.OpDelete, pathVersion("/missing", -1)})...))
	check("a large multi that failed")
	if !f.tree.HasEvents(Absence{Since: start}) {
		t.Error("failed transactions have displaced events")
	}
	before := f.lastZxid
	f.apply(OpMulti, multiBody(steps...))
	check("a large multi")
	if f.tree.HasEvents(Absence{Since: before}) || !f.tree.HasEvents(Absence{Since: f.lastZxid}) {
		t.Error("want a history that begins after the multi that is too large for it")
	}
	for range 10_000 {
		f.set("/a", "", -1)
		check("many writes")
	}
}

func TestOldEventsAreLeftOut(t *testing.T) {
	f := newFixtureWithHistory(t, 8000)
	absence := Absence{Since: f.lastZxid, AgeMsMax: 1000}
	f.mustCreate("/old", "", 0)
	f.nowMs += 2000
	f.mustCreate("/recent", "", 0)
	f.lastZxid += 1 << 32 // a new leader, whose clock is far ahead
	f.nowMs += 3_600_000
	f.mustCreate("/new", "", 0)
	if got := drain(f.tree.MissedEvents(watchAll, absence)); len(got) != 2 || got[0].path != "/recent" {
		t.Errorf("got %v, want the events of /recent and /new", got)
	}
}

func TestVanishedZnodesComeFirst(t *testing.T) {
	f := newFixtureWithHistory(t, 8000)
	since := f.lastZxid
	f.mustCreate("/a", "", 0)
	f.delete("/a", -1)
	req := &wire.SetWatches{Exist: wire.NewStrings("/a", "/never"), Recursive: wire.NewStrings("/")}
	want := []firedEvent{{1, wire.EventNodeCreated, "/a", -1}, {1, wire.EventNodeCreated, "/a", int64(since + 1)},
		{1, wire.EventNodeDeleted, "/a", int64(since + 2)}}
	if got := drain(f.tree.MissedEvents(req, Absence{Since: since, Exists: true})); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := drain(f.tree.MissedEvents(req, Absence{Since: since})); !slices.Equal(got, want[1:]) {
		t.Errorf("without Exists, got %v, want %v", got, want[1:])
	}
}

// A restore and a migration both change the tree with the steps of a copy.
func TestCopyEndsTheHistory(t *testing.T) {
	f := newFixtureWithHistory(t, 8000)
	before := Absence{Since: f.lastZxid}
	f.mustCreate("/a", "", 0)
	step := func(req wire.MirrorRequest) wire.ErrorCode { return f.apply(OpMirror, req.Append(nil)) }
	begin := wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true}
	if code := step(begin); code != wire.ErrNoAuth || !f.tree.HasEvents(before) {
		t.Fatalf("a step without the right to it has got %v, or has ended the history", code)
	}
	f.ids = []Identity{{Scheme: "super"}}
	if code := step(wire.MirrorRequest{Step: wire.MirrorStatus}); code != wire.OK || !f.tree.HasEvents(before) {
		t.Fatalf("a status request has got %v, or has ended the history", code)
	}
	step(begin)
	if f.tree.HasEvents(Absence{Since: f.lastZxid}) {
		t.Error("a copy offers a replay, although its clients have the zxids of another cluster")
	}
	step(wire.MirrorRequest{Step: wire.MirrorFollow, Copy: int64(f.lastZxid)})
	if code := step(wire.MirrorRequest{Step: wire.MirrorFinish}); code != wire.OK {
		t.Fatal(code)
	}
	after := Absence{Since: f.lastZxid}
	f.mustCreate("/b", "", 0)
	if f.tree.HasEvents(before) || !f.tree.HasEvents(after) {
		t.Error("want a history that begins after the copy")
	}
	if got := drain(f.tree.MissedEvents(watchAll, before)); len(got) != 1 || got[0].path != "/b" {
		t.Errorf("got %v, want only the event after the copy", got)
	}
}

// A tree that comes from a snapshot has none of the events that led to it.
func TestHistoryBeginsWhenItIsSwitchedOn(t *testing.T) {
	f := newFixture(t)
	before := Absence{Since: f.lastZxid}
	f.mustCreate("/a", "", 0)
	f.tree.KeepEvents(8000)
	if f.tree.HasEvents(before) || !f.tree.HasEvents(Absence{Since: f.lastZxid}) {
		t.Error("want a history that begins after the last transaction")
	}
}

func TestMissedEventsHaveTheACLsOfLiveEvents(t *testing.T) {
	hidden := wire.NewACLs(wire.WorldAnyone(wire.PermAll &^ wire.PermRead))
	created, listed := wire.EventNodeCreated, wire.EventNodeChildrenChanged
	for name, test := range map[string]struct {
		parent, child wire.ACLs
		settings      Settings
		want          []wire.EventType
	}{
		"hidden parent": {parent: hidden, child: openACL, want: []wire.EventType{created}},
		"hidden child":  {parent: openACL, child: hidden, want: []wire.EventType{listed}},
		"without ACLs":  {parent: hidden, child: hidden, settings: SettingSkipACL, want: []wire.EventType{created, listed}},
	} {
		f := newFixtureWithHistory(t, 8000)
		f.settings = test.settings
		f.apply(OpCreate, createBody("/a", "", 0, test.parent))
		absence := Absence{Since: f.lastZxid, Exists: true}
		f.apply(OpCreate, createBody("/a/b", "", 0, test.child))
		f.delete("/a/b", -1)
		req := &wire.SetWatches{Exist: wire.NewStrings("/a/b"), Persistent: wire.NewStrings("/a")}
		var got []wire.EventType
		f.tree.MissedEvents(req, absence).Step(1<<20, func(ev *Event) {
			if ev.Readable(NewIdentities(nil)) {
				got = append(got, ev.Type)
			}
		})
		if got = slices.Compact(got); !slices.Equal(got, test.want) {
			t.Errorf("%s: a client may see %v, want %v", name, got, test.want)
		}
	}
}
