package zab

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// forgery generates random messages that a correct server would never send. Some are nearly valid,
// because those get further.
type forgery struct {
	t    *rapid.T
	c    *Core
	disk []record.Record // the log on disk
	base record.Record
	mark *PersistOp // the last PersistMark

	offered zxid.Epoch // the highest epoch that it has promised to another server
}

func (f *forgery) epoch() zxid.Epoch {
	e := f.c.epoch
	return rapid.SampledFrom([]zxid.Epoch{e, e, e, 0, e + 1, e - 1, f.c.accepted, f.c.accepted + 1, 2, zxid.EpochMax,
		zxid.EpochMax - 1}).Draw(f.t, "epoch") & zxid.EpochMax
}

func (f *forgery) zxid() zxid.Zxid {
	c := f.c
	at := rapid.SampledFrom([]zxid.Zxid{c.last, c.delivered, c.committed, c.base, c.durable, 0,
		zxid.New(f.epoch(), 0), zxid.New(f.epoch(), zxid.CounterMax)}).Draw(f.t, "zxid")
	return at + zxid.Zxid(rapid.SampledFrom([]int{0, 0, 0, 1, -1, 2}).Draw(f.t, "off"))
}

func (f *forgery) spans() (out []record.Span) {
	for range rapid.IntRange(0, 4).Draw(f.t, "spans") {
		out = append(out, record.Span{Epoch: f.epoch(), Last: rapid.Uint32Range(0, 5).Draw(f.t, "last")})
	}
	return out
}

func (f *forgery) configuration() []byte {
	cfg := threeVoters()
	switch rapid.IntRange(0, 5).Draw(f.t, "configuration") {
	case 0:
		cfg.Members = nil
	case 1:
		cfg.Members[2].ID = 1
	case 2:
		return []byte("nonsense")
	case 3:
		cfg.Members = append(cfg.Members, Member{ID: 4, Voter: true})
	case 4:
		cfg.Cluster[0] = 9
	}
	return AppendConfiguration(nil, cfg)
}

// records returns encoded records, most of which continue the log.
func (f *forgery) records(after zxid.Zxid) (out []byte) {
	chain := f.c.lastChain
	for range rapid.IntRange(0, 3).Draw(f.t, "records") {
		z := after + 1
		if rapid.Bool().Draw(f.t, "jump") {
			z = zxid.New(f.epoch(), rapid.Uint32Range(0, 1).Draw(f.t, "counter"))
		}
		kind := record.Kind(rapid.IntRange(1, 3).Draw(f.t, "kind"))
		var body []byte
		if kind != record.Transaction && rapid.Bool().Draw(f.t, "members") {
			body = f.configuration()
		}
		if rapid.IntRange(0, 9).Draw(f.t, "chain") == 0 {
			chain++
		}
		start := len(out)
		out = record.Append(out, chain, z, kind, body)
		after, chain = z, record.View(out[start:]).Chain
	}
	return out
}

func (f *forgery) message() *Message {
	prev := f.zxid()
	m := &Message{Kind: Kind(rapid.IntRange(0, 18).Draw(f.t, "kind")), Epoch: f.epoch(), Zxid: f.zxid(), Prev: prev,
		Commit: f.zxid(), Base: f.zxid(), Accepted: f.epoch(), Vote: rapid.Bool().Draw(f.t, "vote"), Blank: rapid.Bool().
			Draw(f.t, "blank"), Seq: rapid.Uint64Range(0, 5).Draw(f.t, "seq"),
		Time: clock.Millis(rapid.Int64().Draw(f.t, "time")), ConfigZxid: f.zxid(),
		Config: f.configuration(), Spans: f.spans()}
	if raw := f.records(prev); len(raw) > 0 {
		m.Runs = [][]byte{raw}
	}
	return m
}

// carryOut plays the log writer. It fails the test on an operation that the real log would refuse,
// because that would end the server.
func (f *forgery) carryOut() {
	rd := f.c.Ready()
	for _, op := range rd.Persist {
		switch op.Kind {
		case PersistAppend:
			for _, r := range op.Records {
				last := f.base
				if n := len(f.disk); n > 0 {
					last = f.disk[n-1]
				}
				if !r.Zxid.Follows(last.Zxid) || r.Chain != record.NextChain(last.Chain, r.Zxid, r.Kind, r.Body()) {
					f.t.Fatalf("the log was asked to append %s after %s", r.Zxid, last.Zxid)
				}
				f.disk = append(f.disk, r)
			}
		case PersistTruncate:
			f.disk = slices.DeleteFunc(f.disk, func(r record.Record) bool { return r.Zxid > op.Zxid })
			if n := len(f.disk); n > 0 && f.disk[n-1].Zxid != op.Zxid || n == 0 && f.base.Zxid != op.Zxid {
				f.t.Fatalf("the log was asked to truncate to %s, which it does not have", op.Zxid)
			}
		case PersistInstall:
			f.disk, f.base = nil, record.Record{Zxid: op.Zxid, Chain: f.c.deliveredChain}
			if f.c.installing > 1 {
				f.t.Fatal("a snapshot is to be installed before the last one is")
			}
		case PersistMark:
			if f.mark != nil && f.mark.Cluster != op.Cluster {
				f.t.Fatalf("the data directory was asked to change from cluster %x to %x", f.mark.Cluster, op.Cluster)
			}
			f.mark = &op
		case PersistPromise:
			f.checkPromise(&op)
		default:
		}
	}
	if rapid.Bool().Draw(f.t, "disk") {
		for _, op := range rd.Persist {
			f.c.Persisted(op.Seq)
		}
	}
	for _, read := range rd.ReadLog {
		f.c.LogRead(read.Link, read.After, f.records(read.After))
	}
	for _, id := range rd.SendSnapshot {
		f.c.SnapshotSent(id, f.c.delivered)
	}
}

// checkPromise fails the test if the claims of followers have made a leader use up the epochs. A follower accepts any epoch from its
// own leader (rule small-epoch-steps), and later chooses a higher one.
func (f *forgery) checkPromise(op *PersistOp) {
	const high = zxid.EpochMax / 2
	if op.To != f.c.opt.Self {
		f.offered = max(f.offered, op.Epoch)
	} else if op.Epoch > high && f.offered < high {
		f.t.Fatalf("it chooses epoch %d, although no leader has offered more than %d", op.Epoch, f.offered)
	}
}

func (f *forgery) event(link LinkID) {
	c := f.c
	switch rapid.IntRange(0, 19).Draw(f.t, "event") {
	case 0:
		c.Tick(c.now + clock.Millis(rapid.IntRange(1, 300).Draw(f.t, "ms")))
	case 1:
		c.LinkUp(link, zxid.ServerID(link%10), Incarnation{rapid.Byte().Draw(f.t, "incarnation")})
	case 2:
		cfg, err := DecodeConfiguration(f.configuration())
		if err == nil {
			c.SnapshotReceived(link, Snapshot{Zxid: f.zxid(), Chain: 7, Spans: f.spans(), Config: cfg, ConfigZxid: f.zxid()})
		}
	case 3:
		if c.CanPropose() {
			c.Propose(write)
		}
	case 4:
		c.Lead()
	case 5:
		c.Follow(zxid.ServerID(link % 10))
	default:
		c.Step(link, f.message())
	}
}

// TestForgedMessagesOnlyCloseTheLink: whatever messages a server gets, it does not panic, passes
// only valid operations to its log, and lets no follower use up the epochs.
func TestForgedMessagesOnlyCloseTheLink(t *testing.T) {
	starts := map[string]func(t *testing.T) *Core{
		"new":         func(*testing.T) *Core { return newTestCore(1) },
		"established": leaderWithHistory,
		"serving":     func(t *testing.T) *Core { return servingLeader(t).Core },
		"follower":    func(t *testing.T) *Core { return followerOf(t, 3) },
	}
	for name, start := range starts {
		t.Run(name, func(t *testing.T) {
			rapid.Check(t, func(rt *rapid.T) {
				f := &forgery{t: rt, c: start(t)}
				for _, r := range f.c.tail.records {
					if r.Zxid <= f.c.last && !slices.ContainsFunc(f.c.appended,
						func(a record.Record) bool { return a.Zxid == r.Zxid }) {
						f.disk = append(f.disk, r)
					}
				}
				for range rapid.IntRange(1, 40).Draw(rt, "events") {
					f.event(LinkID(rapid.SampledFrom([]int{1, 2, 3, 4, 12}).Draw(rt, "link")))
					f.carryOut()
				}
			})
		})
	}
}

// A server claims one of the last epochs, once as a voter and once with a foreign data directory.
// The leader closes its link, stays in office, and does not accept the epoch.
func TestForgedEpochsAreRefused(t *testing.T) {
	for _, claim := range []Message{{Kind: FollowerInfo, Accepted: zxid.EpochMax - 1},
		{Kind: FollowerInfo, Accepted: zxid.EpochMax},
		{Kind: NackEpoch, Accepted: zxid.EpochMax - 1}, {Kind: FollowerInfo, Zxid: zxid.New(zxid.EpochMax, 0)}} {
		for _, inc := range []Incarnation{{3}, {66}} {
			s := servingLeader(t)
			s.LinkDown(3)
			s.LinkUp(3, 3, inc)
			s.Step(3, &claim)
			if accepted, _ := s.Accepted(); s.lead.link(3) != nil || !s.Serving() || accepted != 3 {
				t.Errorf("directory %d, %s: linked %v, serving %v, accepted %d", inc[0], claim.Kind,
					s.lead.link(3) != nil, s.Serving(), accepted)
			}
		}
	}
}

// A server that was away for long, or is empty, must be able to join a cluster in any epoch.
func TestFollowerAcceptsAnyEpochOfItsLeader(t *testing.T) {
	follower := followerOf(t, 3)
	follower.Step(1, &Message{Kind: NewEpoch, Epoch: zxid.EpochMax - 1, Seq: 2})
	if accepted, _ := follower.Accepted(); accepted != zxid.EpochMax-1 || follower.Role() != Following {
		t.Errorf("accepted epoch %d, role %d", accepted, follower.Role())
	}
}

// A follower leaves a leader whose messages are invalid, and its log does not change.
func TestFollowerLeavesAFaultyLeader(t *testing.T) {
	founding := record.Append(nil, 0, zxid.New(2, 0), record.Epoch, AppendConfiguration(nil, threeVoters()))
	other := threeVoters()
	other.Cluster[0]++
	chain := record.View(founding).Chain
	next := func(chain uint64, z zxid.Zxid, kind record.Kind, body string) Message {
		return Message{Kind: Proposal, Epoch: 3, Prev: zxid.New(2, 0),
			Runs: [][]byte{record.Append(nil, chain, z, kind, []byte(body))}}
	}
	for name, m := range map[string]Message{
		"a record of another history":      next(chain+1, zxid.New(2, 1), record.Transaction, ""),
		"members that do not decode":       next(chain, zxid.New(2, 1), record.Config, "nonsense"),
		"members of another cluster":       next(chain, zxid.New(2, 1), record.Config, string(AppendConfiguration(nil, other))),
		"a record of a future epoch":       next(chain, zxid.New(4, 0), record.Epoch, ""),
		"a gap":                            next(chain, zxid.New(2, 2), record.Transaction, ""),
		"a commit between two records":     {Kind: Commit, Epoch: 3, Zxid: 7},
		"a truncation between two records": {Kind: Truncate, Epoch: 3, Zxid: 7},
		"a truncation after the end":       {Kind: Truncate, Epoch: 3, Zxid: zxid.New(2, 5)},
	} {
		follower := followerOf(t, 3)
		follower.Step(1, &Message{Kind: Proposal, Epoch: 3, Runs: [][]byte{founding}})
		if follower.Last() != zxid.New(2, 0) || follower.Role() != Following {
			t.Fatalf("the follower did not append the founding record: last %s", follower.Last())
		}
		follower.Step(1, &m)
		if follower.Role() != Looking || follower.Last() != zxid.New(2, 0) || follower.Committed() != 0 {
			t.Errorf("%s: role %d, last %s, committed %s", name, follower.Role(), follower.Last(), follower.Committed())
		}
	}
}

// A leader that sends a snapshot before the last one is installed, or one of another cluster, loses its link.
func TestOneSnapshotAtATime(t *testing.T) {
	follower := followerOf(t, 3)
	receive := func(cluster byte, z zxid.Zxid) bool {
		cfg := threeVoters()
		cfg.Cluster[0] = cluster
		return follower.SnapshotReceived(1, Snapshot{Zxid: z, Spans: []record.Span{{Epoch: z.Epoch(), Last: z.Counter()}}, Config: cfg, ConfigZxid: 1})
	}
	if !receive(7, zxid.New(2, 1)) {
		t.Fatal("the first snapshot is refused")
	}
	persist := follower.Ready().Persist
	install := persist[len(persist)-1].Seq
	if receive(7, zxid.New(2, 2)) || !slices.Equal(follower.Ready().Close, []LinkID{1}) {
		t.Error("another snapshot is accepted before the first one is installed")
	}
	follower.Persisted(install)
	if receive(8, zxid.New(2, 2)) {
		t.Error("a snapshot of another cluster is accepted")
	}
	if !receive(7, zxid.New(2, 2)) {
		t.Error("no snapshot is accepted after the first one is installed")
	}
}

// A server whose log has only a founding that was never committed can join another cluster with a snapshot.
func TestSnapshotReplacesAnAbandonedFounding(t *testing.T) {
	follower := followerOf(t, 3)
	abandoned := threeVoters()
	abandoned.Cluster[0] = 8
	follower.appendRecord(record.View(record.Append(nil, 0, zxid.New(2, 0), record.Epoch, AppendConfiguration(nil, abandoned))))
	z := zxid.New(2, 1)
	if !follower.SnapshotReceived(1, Snapshot{Zxid: z, Spans: []record.Span{{Epoch: z.Epoch(), Last: z.Counter()}}, Config: threeVoters(), ConfigZxid: 1}) {
		t.Error("the snapshot is refused")
	}
}
