// Package pipeline holds the requests of a connection that are not answered yet, and decides when a write among them may be submitted.
//
// Contract. Requests leave a Queue in the order in which they came. The caller guards it with a lock.
package pipeline

import (
	"bytes"
	"encoding/binary"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Kind says what a queued request waits for.
type Kind uint8

// The kinds.
const (
	AfterEarlier   Kind = iota // waits only for the requests before it
	AfterCommit                // a write, which also waits for its transaction
	AfterReadIndex             // a sync, which also waits for a read index that covers it
)

// Request is a request that has not been answered yet.
type Request struct {
	Kind      Kind
	Submitted bool // for AfterCommit: set once the event loop has the transaction
	Xid       int32
	Op        wire.OpCode
	Code      wire.ErrorCode           // an error that is already known; wire.OK if the request is to be executed
	BodyBytes int32                    // the length of a submitted write's body, which is no longer kept
	Multi     tree.MultiShape          // the shape of the request if it is a well-formed multi
	Forbidden *identity.ForbiddenWrite // set if an access rule objects to the request, even in dry-run mode
	Sequence  uint64                   // AfterCommit: the number of its transaction
	Round     uint64                   // AfterReadIndex: the read index that covers it
	At        time.Duration            // when it arrived, to measure the latency
	Body      []byte
	InFlight  int // its share of the bytes of the writes in flight
	Large     int // its share of the bytes of large requests

	replyBytes int32 // the length of its reply; 0 until a later write needs to know it
}

// OpOf returns the operation of a request that has a complete header.
func OpOf(payload []byte) wire.OpCode {
	return wire.OpCode(int32(binary.BigEndian.Uint32(payload[4:])))
}

// XidOf returns the xid of a request, which is the number that its client has given it.
func XidOf(payload []byte) int32 { return int32(binary.BigEndian.Uint32(payload)) }

// IsLogin reports whether op is a step of a login.
func IsLogin(op wire.OpCode) bool { return op == wire.OpAuth || op == wire.OpSASL }

// IsSetWatches reports whether op renews the watches of a session after a reconnect.
func IsSetWatches(op wire.OpCode) bool { return op == wire.OpSetWatches || op == wire.OpSetWatches2 }

// PathOf returns the first path in the body of a request, or nothing.
func PathOf(op wire.OpCode, body []byte) []byte {
	const multiHeaderBytes = 9
	switch {
	case op == wire.OpLinearizable && len(body) >= 4:
		r := wire.NewReader(body)
		op = wire.OpCode(r.Int())
		body = body[4:]
	case IsSetWatches(op) || op.Class() == wire.ClassConnection:
		return nil
	}
	if op == wire.OpMulti || op == wire.OpMultiRead {
		body = body[min(len(body), multiHeaderBytes):]
	}
	r := wire.NewReader(body)
	path := r.Buffer()
	if r.OK() && bytes.HasPrefix(path, []byte("/")) {
		return path
	}
	return nil
}
