package tree

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// fixture drives a tree like a server. Each transaction has the next zxid, comes ten milliseconds
// after the previous one, and is encoded and decoded.
type fixture struct {
	t           testing.TB
	tree        *Tree
	watches     *WatchRegistry
	events      []firedEvent
	lastZxid    zxid.Zxid
	nowMs       int64
	session     uint64
	origin      zxid.ServerID
	conn        uint64 // the client's connection
	ids         []Identity
	settings    Settings
	res         Result
	changes     [][]byte // output of AppendChanges, if keepChanges is set
	keepChanges bool
	format3     bool
}

type firedEvent struct {
	watcher WatcherID
	kind    wire.EventType
	path    string
	zxid    int64
}

func newFixture(t testing.TB) *fixture {
	f := &fixture{t: t, tree: New(), watches: NewWatchRegistry(), lastZxid: zxid.New(1, 0), nowMs: 1_000_000, origin: 1, conn: 9}
	f.session = f.newSession()
	return f
}

func (f *fixture) WatchEvent(w WatcherID, ev *Event) {
	f.events = append(f.events, firedEvent{w, ev.Type, ev.Path, ev.Zxid})
}

func (f *fixture) apply(op Op, body []byte) wire.ErrorCode {
	f.t.Helper()
	f.lastZxid++
	f.nowMs += 10
	txn := f.transaction(op, body)
	encoded := AppendTransaction(nil, &txn)
	var decoded Transaction
	if err := DecodeTransaction(encoded, &decoded); err != nil {
		f.t.Fatalf("decode own transaction: %v", err)
	}
	if f.keepChanges {
		f.tree.NoteChanges()
	}
	f.tree.Apply(f.lastZxid, &decoded, f.watches, f, &f.res)
	if f.keepChanges {
		f.changes = append(f.changes, f.tree.AppendChanges(nil, f.lastZxid, &decoded, &f.res))
	}
	clear(encoded) // the log buffer is reused
	return f.res.Err
}

func (f *fixture) transaction(op Op, body []byte) Transaction {
	return Transaction{
		Op: op, Settings: f.settings, TimeMs: f.nowMs, Origin: f.origin, Request: RequestNumber(f.conn, 7),
		Session: f.session, Identities: NewIdentities(f.ids), Body: body, Format3: f.format3,
	}
}

func (f *fixture) newSession() uint64 {
	saved := f.session
	f.session = 0
	code := f.apply(OpCreateSession, AppendSessionBody(nil, 4000, [16]byte{1, 2, 3}, f.conn))
	f.session = saved
	if code != wire.OK {
		f.t.Fatalf("create session: %v", code)
	}
	return f.res.Session.ID
}

var openACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))

func createBody(path, data string, flags wire.CreateFlags, acl wire.ACLs) []byte {
	req := wire.CreateRequest{Path: []byte(path), Data: []byte(data), ACL: acl, Flags: flags}
	return req.Append(nil)
}

func (f *fixture) create(path, data string, flags wire.CreateFlags) wire.ErrorCode {
	f.t.Helper()
	return f.apply(OpCreate, createBody(path, data, flags, openACL))
}

func (f *fixture) mustCreate(path, data string, flags wire.CreateFlags) string {
	f.t.Helper()
	if code := f.create(path, data, flags); code != wire.OK {
		f.t.Fatalf("create %s: %v", path, code)
	}
	return f.res.Path
}

func pathVersion(path string, version int32) []byte {
	req := wire.PathVersionRequest{Path: []byte(path), Version: version}
	return req.Append(nil)
}

func (f *fixture) delete(path string, version int32) wire.ErrorCode {
	f.t.Helper()
	return f.apply(OpDelete, pathVersion(path, version))
}

func setBody(path, data string, version int32) []byte {
	req := wire.SetDataRequest{Path: []byte(path), Data: []byte(data), Version: version}
	return req.Append(nil)
}

func (f *fixture) set(path, data string, version int32) wire.ErrorCode {
	f.t.Helper()
	return f.apply(OpSetData, setBody(path, data, version))
}

func (f *fixture) setACL(path string, acl wire.ACLs, version int32) wire.ErrorCode {
	f.t.Helper()
	req := wire.SetACLRequest{Path: []byte(path), ACL: acl, Version: version}
	return f.apply(OpSetACL, req.Append(nil))
}

// subOp is one operation of a multi, for multiBody.
type subOp struct {
	op   wire.OpCode
	body []byte
}

func multiBody(ops ...subOp) []byte {
	var b []byte
	for _, o := range ops {
		b = append(wire.AppendMultiOp(b, o.op), o.body...)
	}
	return wire.AppendMultiEnd(b)
}

func (f *fixture) reader() *Reader {
	return &Reader{Session: f.session, Identities: NewIdentities(f.ids), Settings: f.settings}
}

func (f *fixture) get(path string) (string, wire.Stat, wire.ErrorCode) {
	f.t.Helper()
	req := wire.PathWatchRequest{Path: []byte(path)}
	reply, res := f.tree.Read(wire.OpGetData, req.Append(nil), f.reader(), nil)
	if res.Err != wire.OK {
		return "", wire.Stat{}, res.Err
	}
	var got wire.DataResponse
	r := wire.NewReader(reply)
	got.Decode(&r)
	if !r.OK() || len(r.Rest()) > 0 {
		f.t.Fatalf("getData %s: reply does not decode", path)
	}
	return string(got.Data), got.Stat, wire.OK
}

func (f *fixture) stat(path string) wire.Stat {
	f.t.Helper()
	_, stat, code := f.get(path)
	if code != wire.OK {
		f.t.Fatalf("stat of %s: %v", path, code)
	}
	return stat
}

// watch sends a read with the watch flag and registers the watch.
func (f *fixture) watch(w WatcherID, op wire.OpCode, path string) wire.ErrorCode {
	f.t.Helper()
	req := wire.PathWatchRequest{Path: []byte(path), Watch: true}
	_, res := f.tree.Read(op, req.Append(nil), f.reader(), nil)
	f.watches.Add(w, res.Watch, res.Path)
	return res.Err
}

func (f *fixture) takeEvents() []firedEvent {
	events := f.events
	f.events = nil
	return events
}

// fullDigest computes the digest from scratch. The incremental one must be equal. It checks the other totals, too.
func fullDigest(t *Tree) uint64 {
	var sum uint64
	found, memory, owned := 0, int64(0), map[uint64]int64{}
	for i := range t.nodes.shards {
		for _, e := range t.nodes.shards[i].entries {
			if e.id != 0 {
				n := t.nodes.at(e.id)
				found++
				if memory += n.memory(); n.kind == kindEphemeral {
					owned[n.owner()] += n.memory()
				}
				sum += t.statTerm(n) + t.dataTerm(n)
			}
		}
	}
	invariant.Assert(found == t.nodes.len(), "the index counts %d nodes but has %d", t.nodes.len(), found)
	invariant.Assert(found == t.nodes.countNodes(), "the tree has %d nodes, but %d are allocated", found, t.nodes.countNodes())
	for _, s := range t.sessions {
		sum += s.digestTerm()
		invariant.Assert(owned[s.ID] == t.EphemeralBytesOf(s.ID), "session %x owns %d bytes, but counts %d", s.ID, owned[s.ID], t.EphemeralBytesOf(s.ID))
	}
	for raw := range t.acls.byRaw {
		memory += aclMemory(len(raw))
	}
	invariant.Assert(memory == t.Bytes(), "the tree takes %d bytes, but counts %d", memory, t.Bytes())
	return sum
}
