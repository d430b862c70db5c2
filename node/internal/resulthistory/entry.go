package resulthistory

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Every server adds an entry for every write, but hardly any entry is ever read. So an entry is written directly into
// the ring, and all work that can wait is left to the reader. An entry consists of a head with these offsets, the
// writer's identities, the request, and the body of the reply.
const (
	atPreviousZxid = 0
	atPrevious     = 8
	atCode         = 16
	atReplyBytes   = 20
	atWriterBytes  = 24
	atRequestBytes = 26
	atOp           = 27
	headBytes      = 28
)

// An entry has either a copy of its request, of up to requestBytesMax bytes, or the request's fingerprint. In the
// latter case its operation is set to the constant 'fingerprinted'.
const (
	requestBytesMax         = 255
	fingerprinted   tree.Op = 0
)

// stepBytesMax is an upper bound for the reply to one operation, also in a multi, not counting its path.
const stepBytesMax = wire.StatBytes + 20

var order = binary.LittleEndian

// addEntry adds the entry for a write. Its operation must be in the table 'writes'.
func (h *History) addEntry(s *session, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	op, request := txn.Op, txn.Body
	if len(request) > h.requestBytesMax {
		request = wire.AppendLong(h.fingerprint[:0], resume.Fingerprint(writes[op], request))
		op = fingerprinted
	}
	writer := txn.Identities.Encoded()
	replyAt := headBytes + len(writer) + len(request)
	bytesMax := replyAt + stepBytesMax + len(res.Path)
	for i := range res.Multi {
		bytesMax += stepBytesMax + len(res.Multi[i].Path)
	}
	if bytesMax > h.entryBytesMax || len(writer) > tree.IdentitiesBytesMax {
		s.lastWrite = link{zxid: z, at: notKept}
		return
	}
	if bytesMax > len(h.ring)-h.next {
		h.lap += int64(len(h.ring))
		h.next = 0
	}

	entry := h.ring[h.next:][:replyAt]
	head := (*[headBytes]byte)(entry)
	order.PutUint64(head[atPreviousZxid:], uint64(s.lastWrite.zxid))
	order.PutUint64(head[atPrevious:], uint64(s.lastWrite.at))
	order.PutUint32(head[atCode:], uint32(res.Err))
	order.PutUint16(head[atWriterBytes:], uint16(len(writer)))
	head[atRequestBytes] = byte(len(request))
	head[atOp] = byte(op)
	s.lastWrite = link{zxid: z, at: h.endOffset()}
	copy(entry[headBytes:], writer)
	copy(entry[headBytes+len(writer):], request)
	entry = res.AppendReply(entry, writes[txn.Op])
	order.PutUint32(head[atReplyBytes:], uint32(len(entry)-replyAt))
	h.next += len(entry)
}

// decodeEntry decodes an entry that is still in the ring.
func (h *History) decodeEntry(l link) (r Receipt, previous link) {
	head := h.ring[l.at%int64(len(h.ring)):]
	requestAt := headBytes + int(order.Uint16(head[atWriterBytes:]))
	replyAt := requestAt + int(head[atRequestBytes])
	r = Receipt{
		zxid:    l.zxid,
		op:      tree.Op(head[atOp]),
		code:    wire.ErrorCode(order.Uint32(head[atCode:])),
		writer:  head[headBytes:requestAt],
		request: head[requestAt:replyAt],
		reply:   head[replyAt:][:order.Uint32(head[atReplyBytes:])],
	}
	return r, link{zxid: zxid.Zxid(order.Uint64(head[atPreviousZxid:])), at: int64(order.Uint64(head[atPrevious:]))}
}
