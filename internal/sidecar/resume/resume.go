// Package resume is the extension of the client protocol with which a balancer moves a connection to another server,
// unnoticed by its client (design note "A sidecar moves connections between servers").
//
// Contract.
//
//   - The balancer appends a Checkpoint to each connect request. The Checkpoint is empty for a client that has just connected. A
//     server that supports the extension appends its Terms to its reply. Other servers ignore the appended bytes.
//   - A server that cannot resume from a Checkpoint replies as if the session had expired. It leaves the session where it
//     is, unless it learns that it cannot resume only after it has attached the session to itself.
//   - Otherwise the balancer repeats the client's logins, and sends one setWatches2 with the watches that the client
//     had at the Checkpoint. Before its reply, the server sends the events and the receipts that the client lacks, in order.
//     A receipt is the result of a write from an earlier connection.
//   - A write without a receipt was not applied, and never will be, because the session has moved.
//   - Before a server sends anything that gives the connection state which no other server knows, it sends XidStay. So
//     if that notice is lost, the client has not received the frame that caused it either.
//   - Only a connection whose connect reply had Terms gets frames with the xids of this package.
package resume

import (
	"bytes"
	"hash/crc32"

	"github.com/zabkeeper/zabkeeper/wire"
)

// The frames that are meant for the balancer. Each has the header of a reply.
const (
	XidReceipt  int32 = -20 // the reply to a write of an earlier connection; its body begins with the write's Fingerprint
	XidPosition int32 = -21 // all replies to writes and all events up to its zxid have been sent
	XidStay     int32 = -22 // the connection must not move; the zxid field holds the Cause
)

// Cause says why a connection must stay on its server. A balancer treats an unknown Cause as Closing.
type Cause int64

// The causes. After it has refused a request, the server closes the connection once the request could succeed, because
// client recipes, such as locks, retry only after a reconnect.
const (
	Closing Cause = iota
	RefusedByRule
	RefusedAtLimit
)

// Checkpoint says where a connection is in the history of the cluster.
type Checkpoint struct {
	Position int64 // the client has the replies to its writes and its events up to this zxid
	Attached int64 // the zxid that gave the session to the balancer's latest connection
}

const tag = "carry"

// Append appends the place to a connect request or to its reply. Both must end with the read-only byte.
func (p Checkpoint) Append(dst []byte) []byte {
	dst = append(dst, tag...)
	return wire.AppendLong(wire.AppendLong(dst, p.Position), p.Attached)
}

// Decode reads the bytes after the read-only byte.
func Decode(rest []byte) (p Checkpoint, found bool) {
	rest, found = bytes.CutPrefix(rest, []byte(tag))
	if !found {
		return Checkpoint{}, false
	}
	r := wire.NewReader(rest)
	p.Position = r.Long()
	p.Attached = r.Long()
	return p, r.OK()
}

// Terms is what a server that supports this extension appends to its connect reply.
type Terms struct {
	Checkpoint
	// Heartbeats is true if the server sends XidPosition about every two seconds even if nothing has changed.
	Heartbeats bool
}

// Append appends the terms to a connect reply.
func (t Terms) Append(dst []byte) []byte {
	dst = wire.AppendBool(t.Checkpoint.Append(dst), true) // a reserved byte, which keeps the position of the next one
	return wire.AppendBool(dst, t.Heartbeats)
}

// DecodeTerms reads the bytes after the read-only byte of a connect reply.
func DecodeTerms(rest []byte) (t Terms, found bool) {
	const placeBytes = len(tag) + 16
	t.Checkpoint, found = Decode(rest)
	t.Heartbeats = found && len(rest) > placeBytes+1 && rest[placeBytes+1] != 0
	return t, found
}

// AppendNotice appends a frame that has only a header.
func AppendNotice(dst []byte, xid int32, z int64) []byte {
	return wire.EndFrame(wire.ReplyHeader{Xid: xid, Zxid: z}.Append(wire.BeginFrame(dst)), len(dst))
}

// FingerprintBytes is the length of an encoded Fingerprint.
const FingerprintBytes = 8

// Fingerprint identifies the write that a receipt belongs to. Matching them by count would not work: a server refuses
// some writes without a transaction, and those leave no receipt.
func Fingerprint(op wire.OpCode, body []byte) int64 {
	return int64(op)<<32 | int64(crc32.ChecksumIEEE(body))
}
