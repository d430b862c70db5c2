package resulthistory

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Receipt is the result of a write.
type Receipt struct {
	zxid    zxid.Zxid
	op      tree.Op // the constant 'fingerprinted' if the request is only a fingerprint
	code    wire.ErrorCode
	writer  []byte // the writer's encoded identities
	request []byte
	reply   []byte
}

// EncodeIfAuthorized returns the frames of the receipts, but only if the client has every identity that their writers had. Knowing
// the session's password is not enough, because the ACLs and access rules allowed only those identities to see the
// results. There is one exception: the client need not have a writer's IP address if hasIPRightsOf returns true for that
// address.
func EncodeIfAuthorized(receipts []Receipt, client tree.Identities, hasRightsOf func(netip.Addr) bool) (frames [][]byte, allowed bool) {
	has := map[tree.Identity]bool{}
	for _, id := range client.List() {
		has[id] = true
	}
	lacks := func(id tree.Identity) bool {
		if !has[id] && id.Scheme == "ip" {
			address, err := netip.ParseAddr(id.ID)
			has[id] = err == nil && hasRightsOf(address)
		}
		return !has[id]
	}
	checked := client.Encoded()
	for _, r := range receipts {
		if !bytes.Equal(r.writer, checked) {
			writer, ok := tree.DecodeIdentities(r.writer)
			if !ok || slices.ContainsFunc(writer.List(), lacks) {
				return nil, false
			}
			checked = r.writer
		}
		frames = append(frames, r.frame())
	}
	return frames, true
}

// frame encodes the receipt for the sidecar.
func (r *Receipt) frame() []byte {
	b := make([]byte, 0, wire.FrameHeaderBytes+wire.ReplyHeaderBytes+resume.FingerprintBytes+len(r.reply))
	b = wire.ReplyHeader{Xid: resume.XidReceipt, Zxid: int64(r.zxid), Err: r.code}.Append(wire.BeginFrame(b))
	if r.op == fingerprinted {
		b = append(b, r.request...)
	} else {
		b = wire.AppendLong(b, resume.Fingerprint(writes[r.op], r.request))
	}
	return wire.EndFrame(append(b, r.reply...), 0)
}

// writes maps the operation of a transaction to that of its request, for the requests whose replies every server can
// compute. It has 0 for all other operations. A connection cannot be resumed if its client still lacks the reply to one
// of those other operations.
var writes = opCodesByTransactionType(wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents,
	wire.OpDelete, wire.OpDeleteRecursive, wire.OpSetData, wire.OpSetACL, wire.OpMulti,
	wire.OpKeeperCheckNotExists, wire.OpCreateIfNotExists, wire.OpRemoveRecursive, wire.OpCheckStat, wire.OpTryRemove)

func opCodesByTransactionType(requests ...wire.OpCode) (table [256]wire.OpCode) {
	for _, request := range requests {
		op, _ := tree.OpFor(request)
		table[op] = request
	}
	return table
}

// errorReplyDependsOnClient reports whether the reply to a failed write depends on the client's library (see package dialect), so
// that only the client's own server can compute it.
func errorReplyDependsOnClient(txn *tree.Transaction, res *tree.Result) bool {
	if txn.Op == tree.OpMulti && res.Err != wire.OK {
		return true
	}
	return isLimitError(res.OpResult) || slices.ContainsFunc(res.Multi, isLimitError)
}

func isLimitError(r tree.OpResult) bool {
	return r.Err == wire.ErrLimitExceeded || r.Err == wire.ErrMarshalling
}
