package peer

import (
	"fmt"
	"hash/crc32"
	"io"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A snapshot is sent as begin, chunks and end. The receiver acknowledges what it has written, and the sender
// is at most SnapshotWindowBytes ahead. So the goroutine that reads the link at the receiver never waits for the disk,
// and pings arrive even if the disk is slow (rule pings-overtake). The link's other messages wait at the sender until
// the receiver has finished.

// outgoingSnapshot is a snapshot to send.
type outgoingSnapshot struct {
	zxid   zxid.Zxid
	r      io.ReaderAt
	size   int64
	done   func(error)
	pieces chan zab.Message // chunks read ahead for the writer
	credit chan struct{}    // signals a change of the two fields below

	acked    int64 // under link.mu
	finished bool  // under link.mu
}

func newOutgoingSnapshot(z zxid.Zxid, r io.ReaderAt, size int64, done func(error)) *outgoingSnapshot {
	return &outgoingSnapshot{
		zxid:   z,
		r:      r,
		size:   size,
		done:   done,
		pieces: make(chan zab.Message, 2),
		credit: make(chan struct{}, 1),
	}
}

func (l *link) enqueueSnapshot(out *outgoingSnapshot) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.draining != nil || l.why != nil || l.queueBytes+messageOverhead > LinkQueueBytesMax {
		return false
	}
	l.queueBytes += messageOverhead
	l.queue = append(l.queue, queued{bytes: messageOverhead, snapshot: out})
	l.wakeWriter()
	return true
}

// startSnapshot starts to send a snapshot. The writer calls it with the lock held.
func (l *link) startSnapshot(out *outgoingSnapshot) {
	l.outgoing = out
	l.goroutines.Go(func() {
		err := l.streamSnapshot(out)
		l.mu.Lock()
		l.outgoing = nil
		l.mu.Unlock()
		l.wakeWriter()
		out.done(err)
		if err != nil {
			l.fail(err)
		}
	})
}

// streamSnapshot reads the snapshot and passes it to the writer piece by piece.
func (l *link) streamSnapshot(out *outgoingSnapshot) error {
	begin := zab.Message{Kind: snapshotBegin, Zxid: out.zxid, Seq: uint64(out.size)}
	off, prefixSum := l.takeResumeOffer(out), crc32.New(castagnoli)
	if off > 0 {
		begin.Kind = snapshotResume
		if _, err := io.CopyN(prefixSum, io.NewSectionReader(out.r, 0, off), off); err != nil {
			return fmt.Errorf("peer: snapshot %v: read the first %d bytes: %w", out.zxid, off, err)
		}
		l.t.opt.Log.Info().Uint32("server", uint32(l.peer)).Int64("at_byte", off).Int64("bytes", out.size).
			Msg("resuming the transfer of a snapshot")
	}
	if err := l.sendChunk(out, begin); err != nil {
		return err
	}
	sum := prefixSum.Sum32()
	for off < out.size {
		chunk := make([]byte, min(SnapshotChunkBytes, out.size-off))
		if n, err := out.r.ReadAt(chunk, off); n < len(chunk) {
			return fmt.Errorf("peer: snapshot %v: read %d bytes at %d of %d: %w", out.zxid, len(chunk), off, out.size, err)
		}
		sum = crc32.Update(sum, castagnoli, chunk)
		err := l.awaitAcks(out, func() bool { return off+int64(len(chunk)) <= out.acked+SnapshotWindowBytes })
		if err != nil {
			return err
		}
		if err := l.sendChunk(out, zab.Message{Kind: snapshotChunk, Seq: uint64(off), Payload: chunk}); err != nil {
			return err
		}
		off += int64(len(chunk))
	}
	if err := l.sendChunk(out, zab.Message{Kind: snapshotEnd, Seq: uint64(sum)}); err != nil {
		return err
	}
	return l.awaitAcks(out, func() bool { return out.finished })
}

func (l *link) sendChunk(out *outgoingSnapshot, m zab.Message) error {
	select {
	case out.pieces <- m:
		l.wakeWriter()
		return nil
	case <-l.ended:
		return l.transferError(out)
	}
}

// awaitAcks waits until the receiver's acknowledgements make the given condition true.
func (l *link) awaitAcks(out *outgoingSnapshot, ok func() bool) error {
	for {
		l.mu.Lock()
		good := ok()
		l.mu.Unlock()
		if good {
			return nil
		}
		select {
		case <-out.credit:
		case <-l.ended:
			return l.transferError(out)
		}
	}
}

func (l *link) transferError(out *outgoingSnapshot) error {
	return fmt.Errorf("peer: snapshot %v was not sent: %w", out.zxid, l.why)
}

// incomingSnapshot is a snapshot being received. The reader checks the order of its pieces; another goroutine writes
// them.
type incomingSnapshot struct {
	zxid         zxid.Zxid
	size         int64
	resumeOffset int64 // the offset at which the transfer resumes; 0 for a new transfer
	off          int64 // the offset of the next chunk; used only by the reader
	ended        bool  // snapshotEnd has arrived; used only by the reader
	pieces       chan *zab.Message
}

// handleSnapshotMessage handles m if it belongs to a snapshot. Before a snapshot begins, it calls the function 'deliver', so
// that earlier messages stay ahead of the snapshot.
func (l *link) handleSnapshotMessage(m *zab.Message, deliver func()) (isSnapshot bool, err error) {
	l.mu.Lock()
	in := l.incoming
	l.mu.Unlock()
	switch m.Kind { //nolint:exhaustive // other kinds do not belong to a snapshot
	case snapshotOffer:
		l.mu.Lock()
		l.offered = m
		l.mu.Unlock()
		return true, nil
	case snapshotBegin, snapshotResume:
		if in != nil || m.Seq > 1<<62 {
			return true, fmt.Errorf("%w: snapshot %v of %d bytes begins inside another or is too long",
				ErrProtocol, m.Zxid, m.Seq)
		}
		deliver()
		l.startReceivingSnapshot(m)
		return true, nil
	case snapshotChunk, snapshotEnd:
		l.reportBytesArriving()
		return true, in.addChunk(m)
	case snapshotAcknowledge:
		l.reportBytesArriving()
		return true, l.handleSnapshotAck(m)
	case zab.Ping, zab.Pong:
		if in != nil && in.ended {
			// Verifying a large snapshot takes a long time. Report activity in the meantime, so that the transfer is
			// not given up.
			l.reportBytesArriving()
		}
		return false, nil
	}
	if in != nil {
		err = fmt.Errorf("%w: %v before snapshot %v was confirmed", ErrProtocol, m.Kind, in.zxid)
	}
	return false, err
}

func (l *link) startReceivingSnapshot(m *zab.Message) {
	in := &incomingSnapshot{zxid: m.Zxid, size: int64(m.Seq), pieces: make(chan *zab.Message, snapshotChunksBuffered)}
	if m.Kind == snapshotResume {
		in.resumeOffset, in.off = l.resumeOffset, l.resumeOffset
	}
	l.mu.Lock()
	l.incoming = in
	l.mu.Unlock()
	l.goroutines.Go(func() {
		if err := l.receiveSnapshot(in); err != nil {
			l.fail(err)
		}
	})
}

// addChunk checks a chunk or the end and passes it on. It never waits, because a sender that respects the window
// cannot fill the channel.
func (in *incomingSnapshot) addChunk(m *zab.Message) error {
	switch {
	case in == nil || in.ended:
		return fmt.Errorf("%w: snapshot data without a snapshot", ErrProtocol)
	case m.Kind == snapshotEnd && in.off != in.size:
		return fmt.Errorf("%w: snapshot %v ends at %d of %d bytes", ErrProtocol, in.zxid, in.off, in.size)
	case m.Kind == snapshotChunk &&
		(m.Seq != uint64(in.off) || int64(len(m.Payload)) > in.size-in.off || len(m.Payload) == 0):
		return fmt.Errorf("%w: snapshot %v: %d bytes at %d, want byte %d of %d", ErrProtocol, in.zxid, len(m.Payload),
			m.Seq, in.off, in.size)
	}
	in.off += int64(len(m.Payload))
	in.ended = m.Kind == snapshotEnd
	select {
	case in.pieces <- m:
		return nil
	default:
		return fmt.Errorf("%w: snapshot %v: sender exceeds the window", ErrProtocol, in.zxid)
	}
}

// receiveSnapshot writes a snapshot to the handler's sink.
func (l *link) receiveSnapshot(in *incomingSnapshot) error {
	progress, err := l.t.partials.resumeOrBegin(l, in)
	if err != nil {
		return fmt.Errorf("peer: snapshot %v: %w", in.zxid, err)
	}
	sink := progress.sink
	for {
		var m *zab.Message
		select {
		case m = <-in.pieces:
		case <-l.ended:
			l.t.partials.keepOrAbort(progress, l.why)
			return l.why
		}
		if m.Kind == snapshotEnd {
			if m.Seq != uint64(progress.sum) {
				sink.Abort()
				return fmt.Errorf("%w: snapshot %v has %08x, want %08x", ErrChecksum, in.zxid, progress.sum, m.Seq)
			}
			if err := sink.Finish(); err != nil {
				return fmt.Errorf("peer: snapshot %v: %w", in.zxid, err)
			}
			l.sendSnapshotAck(progress.written, true)
			return nil
		}
		if _, err := sink.Write(m.Payload); err != nil {
			sink.Abort()
			return fmt.Errorf("peer: snapshot %v: %w", in.zxid, err)
		}
		progress.sum = crc32.Update(progress.sum, castagnoli, m.Payload)
		progress.written += int64(len(m.Payload))
		l.sendSnapshotAck(progress.written, false)
	}
}

// sendSnapshotAck tells the sender how much is written. Only the latest number matters.
func (l *link) sendSnapshotAck(written int64, finished bool) {
	l.mu.Lock()
	if finished {
		l.incoming = nil
	}
	l.ack = &zab.Message{Kind: snapshotAcknowledge, Seq: uint64(written), Vote: finished}
	l.mu.Unlock()
	l.wakeWriter()
}

func (l *link) handleSnapshotAck(m *zab.Message) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := l.outgoing
	if out == nil || m.Seq > uint64(out.size) || int64(m.Seq) < out.acked {
		return fmt.Errorf("%w: acknowledgement of %d bytes of a snapshot", ErrProtocol, m.Seq)
	}
	out.acked = int64(m.Seq)
	out.finished = m.Vote && out.acked == out.size
	signal(out.credit)
	return nil
}
