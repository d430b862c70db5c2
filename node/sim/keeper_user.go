package sim

import (
	"bytes"
	"fmt"

	"github.com/zabkeeper/zabkeeper/wire"
)

// clickHouseWorkload sends the write operations that only ClickHouse Keeper has. Each round of requests uses a new znode, so
// the user knows every result in advance.
type clickHouseWorkload struct {
	c         *client
	announced bool // a server has announced that it supports these writes, so all servers must accept them from now on
}

// clickHouseStep is a request and its result.
type clickHouseStep struct {
	op   wire.OpCode
	body []byte
	want wire.ErrorCode
}

func (k *clickHouseWorkload) begin() {
	k.c.send(&call{kind: "flags", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		k.c.expectOKOr()(q, h, r)
		announced := bytes.Equal(r.Buffer(), wire.KeeperFlagsWithWrites())
		if k.announced && !announced {
			k.c.w.fail("client %d is no longer offered Keeper's writes (never-backwards)", k.c.n)
		}
		k.announced = announced
	}}, wire.OpGetData, encodePathWatchRequest(wire.PathKeeperFlags, false))
}

func (k *clickHouseWorkload) next() {
	c, random := k.c, k.c.w.format.random
	if len(c.calls) > 0 || random.IntN(4) > 0 {
		return
	}
	steps := clickHouseSteps(fmt.Sprintf("/house-%d", c.xid))
	switch {
	case random.IntN(2) == 0:
		k.sendTogether(steps)
	case k.announced:
		k.sendEach(steps)
	// No server has announced the writes yet, so ask again. Outside a multi, an unknown operation would end the
	// connection.
	default:
		k.begin()
	}
}

func clickHouseSteps(path string) []clickHouseStep {
	create := func(path string) []byte { return (&wire.CreateRequest{Path: []byte(path), ACL: openACL}).Append(nil) }
	with := func(path string, number int32) []byte { return wire.AppendInt(wire.AppendString(nil, path), number) }
	hasChildren := func(n int32) []byte {
		stat := wire.Stat{Czxid: -1, Mzxid: -1, Pzxid: -1, Ctime: -1, Mtime: -1, Cversion: -1, NumChildren: n}
		return stat.Append(with(path, 0))
	}
	return []clickHouseStep{
		{wire.OpCreateIfNotExists, create(path), wire.OK},
		{wire.OpCreateIfNotExists, create(path + "/a"), wire.OK},
		{wire.OpCreateIfNotExists, create(path + "/a"), wire.OK},
		{wire.OpCreateIfNotExists, create(path + "/b"), wire.OK},
		{wire.OpTryRemove, with(path, -1), wire.OK},
		{wire.OpTryRemove, with(path+"/b", -1), wire.OK},
		{wire.OpCheckStat, hasChildren(1), wire.OK},
		{wire.OpCheckStat, hasChildren(2), wire.ErrBadVersion},
		{wire.OpRemoveRecursive, with(path, 1), wire.ErrNotEmpty},
		{wire.OpKeeperCheckNotExists, with(path, -1), wire.ErrNodeExists},
		{wire.OpRemoveRecursive, with(path, 2), wire.OK},
		{wire.OpKeeperCheckNotExists, with(path, -1), wire.OK},
	}
}

func (k *clickHouseWorkload) sendEach(steps []clickHouseStep) {
	for _, s := range steps {
		k.c.send(&call{kind: s.op.String(), onReply: func(_ *call, h wire.ReplyHeader, _ *wire.Reader) {
			if h.Err != s.want {
				k.c.w.fail("client %d: %s returned %v, want %v", k.c.n, s.op, h.Err, s.want)
			}
		}}, s.op, s.body)
	}
}

// sendTogether sends the steps that should succeed as one multi, even if no server has announced that it supports them.
func (k *clickHouseWorkload) sendTogether(steps []clickHouseStep) {
	var body []byte
	for _, s := range steps {
		if s.want == wire.OK {
			body = append(wire.AppendMultiOp(body, s.op), s.body...)
		}
	}
	k.c.send(&call{kind: "multi of Keeper", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		if h.Err == wire.ErrUnimplemented && !k.announced {
			return
		}
		failed := h.Err != wire.OK
		err := wire.DecodeMultiResponse(r.Rest(), func(res *wire.MultiResult) { failed = failed || res.Type == wire.OpError })
		if err != nil || failed {
			k.c.w.fail("client %d: a %s has failed; its header says %v", k.c.n, q.kind, h.Err)
		}
		k.c.checkWriteOrder(q, h)
		k.c.w.format.rounds++
	}}, wire.OpMulti, wire.AppendMultiEnd(body))
}
