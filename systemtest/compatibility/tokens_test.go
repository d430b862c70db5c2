package compatibility

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

type tokenKind int

const (
	literal tokenKind = iota
	zxidToken
	sessionToken
)

// token is a part of an observation: text that must be equal, or the id of a transaction or session, which must
// correspond to the same id of the other server throughout.
type token struct {
	kind tokenKind
	text string
	id   int64
}

// tokens are the parts of an observation.
type tokens struct {
	list  []token
	times map[int64]int64 // by zxid
}

func (t *tokens) add(format string, args ...any) {
	t.list = append(t.list, token{text: fmt.Sprintf(format, args...)})
}

func (t *tokens) zxid(name string, z int64) {
	t.add("%s", name)
	if z <= 0 {
		t.add("%d", z)
	} else {
		t.list = append(t.list, token{kind: zxidToken, id: z})
	}
}

func (t *tokens) session(name string, id int64) {
	t.add("%s", name)
	if id == 0 {
		t.add("0")
	} else {
		t.list = append(t.list, token{kind: sessionToken, id: id})
	}
}

func (t *tokens) stat(s *wire.Stat) {
	t.zxid("czxid", s.Czxid)
	t.zxid("mzxid", s.Mzxid)
	t.zxid("pzxid", s.Pzxid)
	t.add("version %d cversion %d aversion %d", s.Version, s.Cversion, s.Aversion)
	t.session("owner", s.EphemeralOwner)
	t.add("length %d children %d", s.DataLength, s.NumChildren)
	t.times[s.Czxid], t.times[s.Mzxid] = s.Ctime, s.Mtime
}

func (t *tokens) buffer(name string, b []byte) {
	if b == nil {
		t.add("%s null", name)
	} else {
		t.add("%s %q", name, b)
	}
}

func (t *tokens) sorted(name string, all wire.Strings) {
	var list []string
	for s := range all.All {
		list = append(list, string(s))
	}
	slices.Sort(list)
	t.add("%s %q", name, list)
}

func (t *tokens) acl(list wire.ACLs) {
	var entries []string
	for e := range list.All {
		entries = append(entries, fmt.Sprintf("%d %s %q", e.Perms, e.Scheme, e.ID))
	}
	slices.Sort(entries)
	t.add("acl %s", strings.Join(entries, ", "))
}

// tokensOf takes an observation apart.
func tokensOf(observed *observation) tokens {
	t := tokens{times: map[int64]int64{}}
	t.add("%s", observed.what)
	switch observed.what {
	case "connected":
		t.session("session", observed.resp.SessionID)
		t.add("timeout %d protocol %d read-only %v password %v bytes %d", observed.resp.TimeoutMs, observed.resp.ProtocolVersion,
			observed.resp.ReadOnly, observed.resp.Password != [wire.PasswordBytes]byte{}, observed.size)
	case "event":
		var ev wire.WatcherEvent
		r := wire.NewReader(observed.reply.Body)
		ev.Decode(&r)
		t.add("%s", eventText(&ev))
		t.end(&r)
	case "reply":
		t.reply(observed)
	}
	return t
}

func eventText(ev *wire.WatcherEvent) string {
	names := map[wire.EventType]string{1: "Created", 2: "Deleted", 3: "DataChanged", 4: "ChildrenChanged"}
	return fmt.Sprintf("%s(%s) state %d", names[ev.Type], ev.Path, ev.State)
}

func (t *tokens) end(r *wire.Reader) {
	if !r.OK() || len(r.Rest()) > 0 {
		t.add("undecodable, %d bytes left", len(r.Rest()))
	}
}

func (t *tokens) reply(observed *observation) {
	t.add("to %s xid %d err %s", observed.req.op, observed.reply.Xid, observed.reply.Err.Name())
	r := wire.NewReader(observed.reply.Body)
	switch {
	case observed.renewsWatches():
	case observed.reply.Zxid <= 0:
		t.add("zxid %d", observed.reply.Zxid)
	case observed.writes():
		t.zxid("zxid", observed.reply.Zxid)
	}
	if observed.reply.Err == wire.OK {
		t.body(observed.req.op, &r)
	}
	t.end(&r)
}

// renewsWatches reports whether a reply is that to a successful setWatches. On a new connection, ours has the zxid of the request, and
// ZooKeeper's the current one, with which a client loses events if the connection breaks before its next setWatches.
func (o *observation) renewsWatches() bool {
	return (o.req.op == wire.OpSetWatches || o.req.op == wire.OpSetWatches2) && o.reply.Err == wire.OK
}

// writes reports whether the observation is the reply to a successful write. Its header must have the zxid of
// the write.
func (o *observation) writes() bool {
	if o.what != "reply" || o.req.op.Class() != wire.ClassWrite || o.reply.Err != wire.OK {
		return false
	}
	failed := false
	if o.req.op == wire.OpMulti {
		_ = wire.DecodeMultiResponse(o.reply.Body, func(res *wire.MultiResult) {
			failed = failed ||
				res.Type == wire.OpError
		})
	}
	return !failed
}

func (t *tokens) body(op wire.OpCode, r *wire.Reader) {
	var stat wire.Stat
	switch op {
	case wire.OpCreate, wire.OpSync:
		t.buffer("path", r.Buffer())
	case wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		t.buffer("path", r.Buffer())
		stat.Decode(r)
		t.stat(&stat)
	case wire.OpExists, wire.OpSetData, wire.OpSetACL:
		stat.Decode(r)
		t.stat(&stat)
	case wire.OpGetData:
		t.buffer("data", r.Buffer())
		stat.Decode(r)
		t.stat(&stat)
	case wire.OpGetACL:
		t.acl(r.ACLs())
		stat.Decode(r)
		t.stat(&stat)
	case wire.OpGetChildren, wire.OpGetEphemerals:
		t.sorted("names", r.Strings())
	case wire.OpGetChildren2:
		t.sorted("names", r.Strings())
		stat.Decode(r)
		t.stat(&stat)
	case wire.OpGetAllChildrenNumber, wire.OpAddWatch:
		t.add("number %d", r.Int())
	case wire.OpWhoAmI:
		t.whoAmI(r)
	case wire.OpMulti, wire.OpMultiRead:
		t.multi(r)
	}
}

func (t *tokens) whoAmI(r *wire.Reader) {
	var w wire.WhoAmIResponse
	w.Decode(r)
	var list []string
	for _, c := range w.Clients {
		list = append(list, c.Scheme+":"+c.ID)
	}
	slices.Sort(list)
	t.add("clients %q", list)
}

func (t *tokens) multi(r *wire.Reader) {
	m := wire.NewMultiReader(r.Rest())
	for {
		var header wire.MultiHeader
		header.Decode(&m.Reader)
		t.add("[%d %v %d]", header.Type, header.Done, header.Err)
		if header.Done || !m.OK() {
			break
		}
		switch header.Type {
		case wire.OpCreate2:
			var stat wire.Stat
			t.buffer("path", m.Buffer())
			stat.Decode(&m.Reader)
			t.stat(&stat)
		case wire.OpError:
			t.add("%s", wire.ErrorCode(m.Int()).Name())
		case wire.OpDelete, wire.OpCheck:
		case wire.OpCreate, wire.OpSetData, wire.OpGetData, wire.OpGetChildren:
			t.body(header.Type, &m.Reader)
		default:
			m.Fail()
		}
	}
	*r = m.Reader
}

// String shows the tokens with the server's own ids.
func (t *tokens) String() string {
	var b strings.Builder
	for _, k := range t.list {
		switch k.kind {
		case literal:
			b.WriteString(k.text)
		case zxidToken:
			fmt.Fprintf(&b, "0x%x", k.id)
		case sessionToken:
			fmt.Fprintf(&b, "#%x", k.id)
		}
		b.WriteByte(' ')
	}
	return strings.TrimSpace(b.String())
}
