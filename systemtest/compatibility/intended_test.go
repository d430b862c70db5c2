package compatibility

import (
	"bytes"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// An intendedDifference is a case where zabkeeper behaves like a later ZooKeeper than 3.8.0, or avoids a bug of
// ZooKeeper. Everything else must be equal.
//
// The random sequences avoid the following, because they would leave ZooKeeper in another state. The conformance
// rows check how zabkeeper behaves:
//
//   - several watch modes of one client on one path, and WatcherType 4 and 5, which work as in 3.9;
//   - IPv6 in ACLs, as in 3.9.4;
//   - a wrong password for a connected session, which does not close the legitimate connection;
//   - createSession and deleteContainer from a client, createTTL without a TTL flag, and createContainer with flags
//     1 to 3, which zabkeeper refuses;
//   - an invalid create flag in a multi, which fails the whole multi, as in 3.9;
//   - requests that are sent together with a setACL, which ZooKeeper may check against the old ACL, and hard quotas,
//     which it checks without the requests in flight;
//   - a truncated auth packet, which gets error -5 like any other request, and SASL;
//   - check outside of a multi, for which ZooKeeper 3.8.0 writes a transaction that it cannot read, so that it never
//     starts again;
//   - addWatch with a null path, after which ZooKeeper never closes the connection.
//
// They also avoid /zookeeper/config, which has a child only in zabkeeper. TestStates and a conformance row compare it.
type intendedDifference struct {
	reason string
	// applies looks at the next observation of each server, or nil if there is none. It returns how many
	// observations of each server the difference explains.
	applies func(s *step, a, b *observation) (skipA, skipB int)
}

// skipBothIf returns the result of applies for a difference that explains one observation of each server.
func skipBothIf(ok bool) (int, int) {
	if ok {
		return 1, 1
	}
	return 0, 0
}

// areRepliesToSameRequest reports whether both observations exist and answer the same request.
func areRepliesToSameRequest(a, b *observation) bool {
	return a != nil && b != nil && a.what == "reply" && b.what == "reply" && a.req == b.req &&
		a.reply.Xid == b.reply.Xid
}

var intendedDifferences = []intendedDifference{
	{"create2 in a multi returns a Stat, as in 3.8.2", func(_ *step, a, b *observation) (int, int) {
		return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpMulti && equalWithoutStat(a, b))
	}},
	{"the reply to a refused multiRead has no empty list of results", func(_ *step, a, b *observation) (int, int) {
		return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpMultiRead && a.reply.Err == wire.ErrMarshalling &&
			b.reply.Err == wire.ErrMarshalling && len(b.reply.Body) == 0)
	}},
	{"exists needs READ, as in 3.8.4", func(_ *step, a, b *observation) (int, int) {
		return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpExists && a.reply.Err == wire.OK &&
			b.reply.Err == wire.ErrNoAuth)
	}},
	{"checkWatches sees only its own connection's watches, as in 3.9.0", func(_ *step, a, b *observation) (int, int) {
		return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpCheckWatches && a.reply.Err == wire.OK &&
			b.reply.Err == wire.ErrNoWatcher)
	}},
	{"in a multi, a TTL flag without a time to live fails only its operation, with error -8",
		func(_ *step, a, b *observation) (int, int) {
			return skipBothIf(areRepliesToSameRequest(a, b) && a.req.tags&tagMisplacedTTL != 0 && a.reply.Err == wire.ErrMarshalling &&
				b.reply.Err == wire.OK)
		}},
	{"text is UTF-8; ZooKeeper echoes a character beyond the basic plane as two surrogates",
		func(_ *step, a, b *observation) (int, int) {
			return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpSync && bytes.ContainsRune(a.req.body, '\U0001F600') &&
				a.reply.Err == b.reply.Err && bytes.ContainsRune(b.reply.Body, '\U0001F600'))
		}},
	{"requests after a closeSession get no reply; ZooKeeper sometimes still refuses them",
		func(s *step, a, b *observation) (int, int) {
			const emptyMultiBytes = 9 // the only write that ZooKeeper may still answer
			if s.has(wire.OpCloseSession) && a != nil && a.what == "reply" &&
				(!a.writes() || len(a.reply.Body) == emptyMultiBytes) && b != nil && b.what == "closed" {
				return 1, 0
			}
			return 0, 0
		}},
	{"a moved session's old connection is closed; ZooKeeper may forget it", func(s *step, a, b *observation) (int,
		int) {
		return skipBothIf(s.kind == stepMoveSession && a != nil && b != nil && a.what == "old connection silent" &&
			b.what == "old connection closed")
	}},
	{"clients cannot delete containers", func(_ *step, a, b *observation) (int, int) {
		refused := b != nil && b.what == "reply" && b.req.tags&tagUnanswered != 0 &&
			b.reply.Err == wire.ErrUnimplemented
		return skipBothIf(refused && a != nil && a.what == "reply")
	}},
	{"the refused deleteContainer has a reply", func(_ *step, a, b *observation) (int, int) {
		if b != nil && b.what == "reply" && b.req.tags&tagUnanswered != 0 && b.reply.Err == wire.ErrUnimplemented &&
			a != nil && (a.what == "silent" || a.what == "closed") { // 3.9 closes the connection
			return 0, 1
		}
		return 0, 0
	}},
	{"after deleteContainer the server closes the connection", func(s *step, a, b *observation) (int, int) {
		return skipBothIf(s.has(wire.OpDeleteContainer) && a != nil && b != nil && a.what == "silent" && b.what == "closed")
	}},
}

// differencesFromNewest are allowed in addition for the newest ZooKeeper. The comparison with Debian's
// checks these cases exactly.
var differencesFromNewest = []intendedDifference{
	{"setWatches also reports a change of a znode that the client may not read", func(s *step, _, b *observation) (int, int) {
		if !s.has(wire.OpSetWatches, wire.OpSetWatches2) || b == nil || b.what != "event" || b.reply.Zxid != -1 {
			return 0, 0
		}
		return 0, 1
	}},
	{"in a multi, a null ACL fails only its operation, as in 3.8", func(_ *step, a, b *observation) (int, int) {
		return skipBothIf(areRepliesToSameRequest(a, b) && a.req.op == wire.OpMulti && strings.Contains(a.req.text, nullACL) &&
			a.reply.Err == wire.ErrMarshalling && b.reply.Err == wire.OK)
	}},
}

// intended returns the reason for a difference, or "" if it is not intended.
func intended(allowed []intendedDifference, s *step, a, b []observation) (reason string, skipA, skipB int) {
	var x, y *observation
	if len(a) > 0 {
		x = &a[0]
	}
	if len(b) > 0 {
		y = &b[0]
	}
	for _, d := range allowed {
		if skipA, skipB := d.applies(s, x, y); skipA+skipB > 0 {
			return d.reason, skipA, skipB
		}
	}
	return "", 0, 0
}

// equalWithoutStat compares the paths and errors in the results of two multis.
func equalWithoutStat(a, b *observation) bool {
	type result struct {
		path []byte
		err  wire.ErrorCode
		data bool
	}
	list := func(o *observation) (all []result) {
		_ = wire.DecodeMultiResponse(o.reply.Body, func(res *wire.MultiResult) {
			all = append(all, result{path: bytes.Clone(res.Path), err: res.Err, data: res.Type == wire.OpSetData})
		})
		return all
	}
	x, y := list(a), list(b)
	if len(x) != len(y) || a.reply.Err != b.reply.Err {
		return false
	}
	for i := range x {
		if !bytes.Equal(x[i].path, y[i].path) || x[i].err != y[i].err || x[i].data != y[i].data {
			return false
		}
	}
	return len(x) > 0
}
