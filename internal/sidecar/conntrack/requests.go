package conntrack

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	requestHeadBytes = wire.FrameHeaderBytes + wire.RequestHeaderBytes

	// requestsBytesMax limits the bytes of the requests that await a reply. Above it, further requests wait.
	requestsBytesMax = 4 << 20
	// frameBytesMax is the length of the longest frame that a ledger holds.
	frameBytesMax = 32 << 20
	// growthBytesMax limits the room for bytes of a frame that have yet to arrive.
	growthBytesMax = 1 << 20
)

// FromClient consumes bytes from the client, and returns how many it has consumed. The caller must offer the rest again
// later. If the result 'waits' is false, the caller does so when more bytes have arrived. Otherwise it first sends the
// bytes from Unsent, and waits for a reply from the server.
func (l *Ledger) FromClient(b []byte, nowMs int64) (n int, waits bool) {
	l.heardMs = nowMs
	if l.Moving() {
		return 0, true
	}
	q := &l.requests
	for n < len(b) && !l.passing {
		if q.missing == 0 {
			if len(b)-n < requestHeadBytes {
				break
			}
			if waits = !l.beginRequest(b[n:], q.len()+n); waits {
				break
			}
		}
		part := min(q.missing, len(b)-n)
		q.missing -= part
		n += part
	}
	if l.passing {
		n = len(b)
	}
	q.add(b[:n], l.options.Buffers)
	if !l.count() {
		l.stay(OutOfMemory)
	}
	return n, waits
}

// beginRequest starts tracking the request that begins with the given bytes, or returns false if that request must
// wait. The argument 'held' is the size of the earlier requests that await a reply.
func (l *Ledger) beginRequest(head []byte, held int) (begun bool) {
	q := &l.requests
	length, ok := wire.FrameLength([wire.FrameHeaderBytes]byte(head), frameBytesMax)
	op := opOf(head)
	switch {
	case op == wire.OpSASL && l.options.Credentials == nil:
		l.stay(SASL)
	case !ok, length < wire.RequestHeaderBytes, !known(op):
		l.stay(Operation)
	case held > requestsBytesMax && !l.stalled:
		return false
	case op.Class() != wire.ClassWrite:
		q.reads++
	case l.options.PipelineWrites:
	case q.reads > 0 && !l.stalled: // another server could not repeat those reads after this write
		return false
	}
	q.missing = wire.FrameHeaderBytes + length
	return true
}

// NoteStall notes that the client has stopped reading. Some clients, such as kazoo, read nothing until they have sent
// all their requests. To avoid a deadlock, the ledger holds back no request until the client reads again.
func (l *Ledger) NoteStall() { l.stalled = true }

// Unsent returns the bytes that the caller must send to the server now. They are valid until the next call of FromClient.
func (l *Ledger) Unsent() []byte {
	if l.Moving() {
		own := l.move.unsent
		l.move.unsent = nil
		return own
	}
	unsent := l.requests.takeUnsent()
	if l.passing {
		l.requests.dropSent()
	}
	return unsent
}

// NoteSent notes that the caller no longer uses the result of Unsent, so that its memory can be reused.
func (l *Ledger) NoteSent() { l.requests.sending = false }

func opOf(request []byte) wire.OpCode {
	return wire.OpCode(int32(binary.BigEndian.Uint32(request[requestHeadBytes-4:])))
}

func xidOf(frame []byte) int32 { return int32(binary.BigEndian.Uint32(frame[wire.FrameHeaderBytes:])) }

// frameBytes returns the length of the frame that b begins with.
func frameBytes(b []byte) int { return wire.FrameHeaderBytes + int(binary.BigEndian.Uint32(b)) }

// requests holds the client's request frames that await a reply. The newest may be incomplete.
type requests struct {
	buf     []byte
	first   int // where the oldest begins
	sent    int // the present server has the bytes before this
	missing int // bytes of the newest frame that have yet to arrive
	reads   int // how many are not writes

	sending bool   // the caller may still use the result of takeUnsent
	dropped []byte // the former buf, while the reply to its last request is being processed
}

func (q *requests) len() int { return len(q.buf) - q.first }

func (q *requests) memory() int { return max(0, cap(q.buf)-bufferBytes) }

func (q *requests) add(b []byte, buffers Buffers) {
	if q.first >= q.len() { // compacting costs no more than appending the answered requests did
		q.buf = slices.Delete(q.buf, 0, q.first)
		q.sent -= q.first
		q.first = 0
	}
	// Make room for the rest of a long frame at once, but not on the word of its header alone.
	if len(q.buf)+len(b) > max(cap(q.buf), bufferBytes) {
		more := len(b) + min(q.missing, growthBytesMax)
		if cap(q.buf) <= bufferBytes {
			q.buf = append(buffers.Get(len(q.buf)+more), q.buf...)
		} else {
			q.buf = slices.Grow(q.buf, more)
		}
	}
	q.buf = append(q.buf, b...)
}

// oldest returns the oldest request; nil unless there is a complete one.
func (q *requests) oldest() []byte {
	b := q.buf[q.first:]
	if len(b) < requestHeadBytes || len(b) < frameBytes(b) {
		return nil
	}
	return b[:frameBytes(b)]
}

// remove removes the oldest request. The argument must be the result of q.oldest().
func (q *requests) remove(oldest []byte) {
	if opOf(oldest).Class() != wire.ClassWrite {
		q.reads--
	}
	q.first += len(oldest)
	q.sent = max(q.sent, q.first)
	if old := q.shrink(); old != nil && !q.sending {
		q.dropped = old
	}
}

func (q *requests) takeUnsent() []byte {
	unsent := q.buf[q.sent:]
	q.sent = len(q.buf)
	q.sending = true
	return unsent
}

func (q *requests) putDropped(buffers Buffers) {
	if q.dropped != nil {
		buffers.Put(q.dropped)
		q.dropped = nil
	}
}

// sendAgain marks all requests as unsent.
func (q *requests) sendAgain() { q.sent = q.first }

func (q *requests) dropSent() {
	q.first = q.sent
	q.shrink()
}

// shrink drops the buffer if it has grown and holds no more requests, and then returns it. It must not overwrite the
// buffer's bytes, because the caller may still be sending them.
func (q *requests) shrink() (old []byte) {
	if q.len() == 0 && cap(q.buf) > bufferBytes {
		old, q.buf = q.buf, nil
		q.first = 0
		q.sent = 0
	}
	return old
}
