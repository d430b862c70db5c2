package results

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/carry"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// writes has the requests whose replies every server can compute. The result of any other prevents a move.
var writes = byTransaction(wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents,
	wire.OpDelete, wire.OpDeleteRecursive, wire.OpSetData, wire.OpSetACL, wire.OpMulti)

func byTransaction(requests ...wire.OpCode) map[tree.Op]wire.OpCode {
	table := map[tree.Op]wire.OpCode{}
	for _, request := range requests {
		op, _ := tree.OpFor(request)
		table[op] = request
	}
	return table
}

// appendReceipt appends the frame of a receipt, if this server knows the reply.
func appendReceipt(dst []byte, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) (_ []byte, known bool) {
	op, known := writes[txn.Op]
	if !known || res.Failed() && dependsOnClient(txn, res) {
		return dst, false
	}
	b := wire.ReplyHeader{Xid: carry.XidReceipt, Zxid: int64(z), Err: res.Err}.Append(wire.BeginFrame(dst))
	b = wire.AppendLong(b, carry.Fingerprint(op, txn.Body))
	return wire.EndFrame(res.AppendReply(b, op), len(dst)), true
}

// dependsOnClient reports whether the client's own server would shape a failure for the client's library; see package dialect.
func dependsOnClient(txn *tree.Transaction, res *tree.Result) bool {
	if txn.Op == tree.OpMulti && res.Err != wire.OK {
		return true
	}
	return atLimit(res.OpResult) || slices.ContainsFunc(res.Multi, atLimit)
}

func atLimit(r tree.OpResult) bool {
	return r.Err == wire.ErrLimitExceeded || r.Err == wire.ErrMarshalling
}
