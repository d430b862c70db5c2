package tree

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestFailedMultiInOldLog applies a failed multi that an earlier version copied from ZooKeeper. That version applied
// the steps before the failure, and other servers of the cluster may still have the result.
func TestFailedMultiInOldLog(t *testing.T) {
	f := newFixture(t)
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorBegin})
	at := zxid.New(3, 7)
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorFollow, Zxid: int64(at - 1)})
	o := original{fixture: &fixture{lastZxid: at}}
	created := append(wire.AppendString(wire.AppendString(nil, "/built-on"), "data"), openACL.Bytes()...)
	steps := wire.AppendInt(wire.AppendInt(nil, 2), int32(wire.OpCreate))
	steps = wire.AppendBuffer(steps, wire.AppendInt(wire.AppendBool(created, false), 1))
	steps = wire.AppendBuffer(wire.AppendInt(steps, int32(wire.OpError)), wire.AppendInt(nil, int32(wire.ErrNoNode)))
	o.appendToLog(5, wire.OpMulti, steps)
	f.mustMirror(wire.MirrorRequest{Step: wire.MirrorTransactions, Entries: wire.AppendBuffer(nil, o.log[0])})
	if n := f.tree.nodes.find("/built-on"); n == nil || string(n.data()) != "data" {
		t.Error("a log of an earlier version yields another tree than it did")
	}
}
