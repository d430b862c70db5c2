package conntrack

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/resume"
	"github.com/zabkeeper/zabkeeper/wire"
)

const replyHeadBytes = wire.FrameHeaderBytes + wire.ReplyHeaderBytes

// Space returns the buffer for the server's next bytes. The caller then calls FromServer.
func (l *Ledger) Space() []byte {
	l.requests.putDropped(l.options.Buffers)
	space := l.input.space(l.options.Buffers)
	l.count()
	return space
}

// FromServer processes n bytes that were read into Space, and returns the bytes to send to the client. They are valid
// until the next call of Space. If the returned Reason is not None, the caller must close the connection after sending
// them.
func (l *Ledger) FromServer(n int) (forClient []byte, end Reason) {
	in := &l.input
	in.received(n)
	l.stalled = false
	forClient = in.buf[:0] // the output is never longer than the input, so it can reuse the buffer
	for end == None {
		var used int
		var part []byte
		part, used, end = l.next(in.unhandled())
		if used == 0 {
			break
		}
		if len(forClient) == in.first && len(part) == used {
			forClient = forClient[:in.first+used] // the usual case: the bytes are already in place
		} else {
			forClient = append(forClient, part...)
		}
		in.first += used
	}
	return forClient, end
}

// next processes the beginning of b. It returns the bytes for the client, and how many bytes of b it has consumed.
func (l *Ledger) next(b []byte) (forClient []byte, used int, end Reason) {
	in := &l.input
	if in.streaming > 0 {
		used = min(in.streaming, len(b))
		in.streaming -= used
		return b[:used], used, None
	}
	if len(b) < replyHeadBytes {
		return nil, 0, None
	}
	length := frameBytes(b)
	switch {
	case length < replyHeadBytes:
		return nil, 0, OutOfStep
	case length <= len(b):
		forClient, end = l.handleFrame(b[:length])
		return forClient, length, end
	case length <= cap(in.buf) || l.mayHold(length):
		return nil, 0, None
	case l.Moving():
		return nil, 0, OutOfMemory
	case xidOf(b) == wire.XidEvent: // tracking watches needs the event's path
		l.stay(OutOfMemory)
	}
	in.streaming = length - len(b)
	forClient, end = l.handleFrame(b) // only the head of a reply matters
	return forClient, len(b), end
}

// mayHold reports whether a long frame can be buffered until it is complete, and charges the memory for it. The next
// call of Space corrects that charge.
func (l *Ledger) mayHold(length int) bool {
	return !l.passing && length <= frameBytesMax && l.memory.set(l.memory.bytes+length)
}

// handleFrame handles one frame from the server.
func (l *Ledger) handleFrame(frame []byte) (forClient []byte, end Reason) {
	var h wire.ReplyHeader
	r := wire.NewReader(frame[wire.FrameHeaderBytes:])
	h.Decode(&r)
	switch {
	case h.Xid == resume.XidStay:
		l.stay(reasonFor(resume.Cause(h.Zxid)))
		return nil, None
	case h.Xid == resume.XidPosition:
		return nil, l.advance(h.Zxid)
	case l.passing:
		return frame, None
	case h.Xid == wire.XidEvent:
		return l.event(h.Zxid, frame)
	case h.Xid == resume.XidReceipt:
		return l.receipt(h, frame)
	case l.Moving():
		return nil, l.ownReply(h, frame)
	}
	return l.reply(h, frame)
}

// reply handles the reply to the oldest request.
func (l *Ledger) reply(h wire.ReplyHeader, frame []byte) (forClient []byte, end Reason) {
	request := l.requests.oldest()
	if request == nil || h.Xid != xidOf(request) && opOf(request) != wire.OpPing {
		return nil, OutOfStep
	}
	if end := l.advance(h.Zxid); end != None {
		return nil, end
	}
	l.requests.remove(request)
	if opOf(request) == wire.OpSASL {
		l.noteLogin(request, h.Err, frame)
	} else {
		l.noteEffects(request, h.Err)
	}
	l.renewing = false
	return frame, None
}

// receipt turns a receipt into the reply to the oldest request. A receipt is how a new server reports the result of a
// write that was sent on an earlier connection; see resume.XidReceipt.
func (l *Ledger) receipt(h wire.ReplyHeader, frame []byte) (forClient []byte, end Reason) {
	request := l.requests.oldest()
	r := wire.NewReader(frame[replyHeadBytes:])
	fingerprint := r.Long()
	if request == nil || !r.OK() || !l.hasFingerprint(request, fingerprint) {
		return nil, OutOfStep
	}
	h.Xid = xidOf(request)
	frame = frame[resume.FingerprintBytes:] // the new head ends where the fingerprint did
	h.Append(binary.BigEndian.AppendUint32(frame[:0], uint32(len(frame)-wire.FrameHeaderBytes)))
	return l.reply(h, frame)
}

// hasFingerprint reports whether a receipt's fingerprint belongs to a request. Servers compute it from the transaction,
// which can differ from the request: it lacks the text after "auth:" in an ACL, for example. Older servers change less.
func (l *Ledger) hasFingerprint(request []byte, fingerprint int64) bool {
	op, body := opOf(request), request[requestHeadBytes:]
	if fingerprint == resume.Fingerprint(op, body) {
		return true
	}
	return fingerprint == resume.Fingerprint(op, l.options.AsLogged(op, body))
}

// event handles a watch event.
func (l *Ledger) event(z int64, frame []byte) (forClient []byte, end Reason) {
	var ev wire.WatcherEvent
	r := wire.NewReader(frame[replyHeadBytes:])
	ev.Decode(&r)
	if z <= l.progress.position { // caused by the client's own setWatches, whose reply follows
		if request := l.requests.oldest(); request != nil && isRenewal(opOf(request)) {
			l.noteRenewal(request)
			l.renewing = true
		}
		l.watches.fire(&ev)
		l.watches.commit()
		return frame, None
	}
	if end := l.advance(z - 1); end != None {
		return nil, end
	}
	// After a move, the new server keeps a watch on a missing znode even if the replay of missed events has already
	// fired it. Drop the event if the client no longer has such a watch.
	if l.move.count > 0 && ev.Type == wire.EventNodeCreated && !l.watches.seesCreation(ev.Path) {
		return nil, None
	}
	l.watches.fire(&ev)
	switch l.progress.addEvent(frame) {
	case repeated:
		return nil, None
	case different:
		return nil, OutOfStep
	case unseen:
	}
	return frame, None
}

// advance notes that the server has sent everything up to z.
func (l *Ledger) advance(z int64) (end Reason) {
	if z <= l.progress.position {
		return None
	}
	if !l.progress.advance(z) {
		return OutOfStep
	}
	l.watches.commit()
	return None
}
