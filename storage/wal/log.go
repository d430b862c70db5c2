package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options configure a log.
type Options struct {
	Dir          string
	SegmentBytes int64    // size of a segment file; default 64 MiB
	Spares       int      // how many trimmed segments to keep for reuse; default 2
	ClusterID    [16]byte // zero until the cluster has one
	Create       bool     // create a missing log instead of returning ErrMissing
	Clean        bool     // the last shutdown was clean, so a torn tail is corruption
	// ReadOnly opens a log only to read it, even while a server writes to it. Open checks it as usual, but repairs
	// nothing.
	ReadOnly bool
	// From makes Open ignore the segments with a lower base.
	From zxid.Zxid
}

func (o Options) withDefaults() Options {
	if o.SegmentBytes == 0 {
		o.SegmentBytes = 64 << 20
	}
	if o.Spares == 0 {
		o.Spares = 2
	}
	invariant.Assert(o.SegmentBytes > segmentHeader+frameHeader, "segment of %d bytes", o.SegmentBytes)
	return o
}

// Stats counts a log's operations since it was opened.
type Stats struct {
	Records, Bytes, Batches, Recycled uint64
}

// Log is an open log.
type Log struct {
	fs  vfs.FS
	o   Options
	dir vfs.Dir

	unrepaired *scanned // nil after Repair

	// Used only by the writer's goroutine.
	buf             []byte
	frames          []bufferedFrame // the frames in buf
	packer          compressor
	durable         int64      // the offset up to which the active segment is durable
	sealed          bool       // the active segment ends with a seal (an empty frame) that marks all earlier frames as durable
	onlySealsDirty  bool       // all frames that are not durable yet are seals
	partialWriteEnd int64      // the end of a write that a full disk has cut short; 0 if there is none
	committed       zxid.Zxid  // stored in frames, as a hint for recovery
	generation      uint64     // the highest generation used so far
	floor           uint64     // see header.floor
	next            spare      // the file of the next segment, if it is ready
	spares          []string   // further files for segments
	obsolete        []*segment // files that are no longer part of the log, and wait for Log.removeObsoleteSegments; oldest first
	spareCount      int        // number for the next spare's name
	noFileIdentity  bool       // the file system cannot tell whether a name still refers to an open file
	// activePath caches the path of the active segment, so that IsActiveSegmentUnlinked need not build it before every write.
	activePath struct{ name, path string }

	// mu guards the fields below, which only the writer changes. A server's event loop takes it, so it is never held during a
	// file operation (rule no-disk-under-a-lock).
	mu     sync.Mutex
	segs   []*segment // oldest first, never empty; the last is the active one
	closed bool
	spans  []record.Span
	last   zxid.Zxid
	chain  uint64
	failed error
	stats  Stats

	landmarks knownPositions
}

func (l *Log) active() *segment { return l.segs[len(l.segs)-1] }

func (l *Log) path(name string) string { return path.Join(l.o.Dir, name) }

// failPermanently makes the log refuse all further changes (rule failed-sync-is-final).
func (l *Log) failPermanently(op string, err error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err = fmt.Errorf("%s: %w", op, withoutSpareName(err))
	if l.failed == nil {
		l.failed = fmt.Errorf("%w: %w", ErrFailed, err)
	}
	return err
}

// SetCommitted notes in all further frames that the records up to z are committed. After a restart the server
// applies them without waiting for a leader. If the log is already sealed, WriteSeal will write another seal.
func (l *Log) SetCommitted(z zxid.Zxid) {
	if z > l.committed {
		l.committed, l.sealed = z, false
	}
}

// Committed returns the newest record known to be committed. After the log was replaced, the result can be ahead of the
// last record.
func (l *Log) Committed() zxid.Zxid { return l.committed }

// Append writes records after the last one, without making them durable. It refuses records that
// leave a gap (ErrGap) or belong to another history (ErrChain), and fails if there is no disk space or no file
// descriptor for a new segment (vfs.IsOutOfResources). In these cases it adds nothing, and the log stays usable.
func (l *Log) Append(recs []record.Record) error { return l.append(recs, false) }

// AppendBeforeSync is like Append, for a caller that calls Sync next. Where possible, it writes and fsyncs in one step, which
// is faster.
func (l *Log) AppendBeforeSync(recs []record.Record) error { return l.append(recs, true) }

func (l *Log) append(recs []record.Record, fsyncNext bool) error {
	if l.failed != nil {
		return l.failed
	}
	if len(recs) == 0 {
		return nil
	}
	last, chain, size := l.last, l.chain, int64(0)
	for i := range recs {
		r := &recs[i]
		if !r.Zxid.Follows(last) {
			return fmt.Errorf("%w: record %v after %v", ErrGap, r.Zxid, last)
		}
		chain = record.NextChain(chain, r.Zxid, r.Kind, r.Body())
		if chain != r.Chain {
			return fmt.Errorf("%w: record %v has chain %016x, want %016x",
				ErrChain, r.Zxid, r.Chain, chain)
		}
		last = r.Zxid
		size += int64(len(r.Raw))
	}
	size += (3 + 2*size/frameTarget) * frameHeader // allow for the most that frame headers and a seal can add
	// Do not begin a new segment if the active one has no records (it may have a seal), because both would have the
	// same name.
	if s := l.active(); s.end+size > l.o.SegmentBytes && l.last != s.base {
		if err := l.rotate(); err != nil {
			return err
		}
	}
	s := l.active()
	l.encode(s, recs, l.durable)
	l.onlySealsDirty = false
	if err := l.writeBufferedFrames(s, fsyncNext); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.advanceSegment(s)
	for i := range recs {
		l.spans = record.ExtendSpans(l.spans, recs[i].Zxid)
	}
	l.landmarks.addEpochBoundaries(Position{l.last, l.chain}, recs)
	l.last, l.chain, l.sealed = last, chain, false
	l.stats.Batches++
	l.stats.Records += uint64(len(recs))
	l.stats.Bytes += uint64(len(l.buf))
	if cap(l.buf) > 4<<20 {
		l.buf = nil // do not keep the memory of one huge batch
	}
	return nil
}

// writeBufferedFrames writes l.buf after the last frame of s. With fsyncNext, it makes s durable if that can be done in one step.
func (l *Log) writeBufferedFrames(s *segment, fsyncNext bool) error {
	end, done := s.end+int64(len(l.buf)), false
	var err error
	if f, ok := s.f.(vfs.SyncWriter); ok && fsyncNext {
		if done, err = f.WriteSync(l.buf, s.end); err != nil {
			return l.failPermanently("sync "+s.name, err)
		}
	}
	if !done {
		_, err = s.f.WriteAt(l.buf, s.end)
	}
	switch {
	// A copy-on-write file system can run out of space here. That is not final, because the next write overwrites this
	// partial one.
	case vfs.IsOutOfResources(err):
		l.partialWriteEnd = max(l.partialWriteEnd, end)
		return fmt.Errorf("write %s: %w", s.name, withoutSpareName(err))
	case err != nil:
		return l.failPermanently("write "+s.name, err)
	case done:
		l.durable = end
	}
	if end >= l.partialWriteEnd {
		l.partialWriteEnd = 0
	}
	return nil
}

// bufferedFrame is a frame in Log.buf.
type bufferedFrame struct {
	indexEntry
	size int64 // uncompressed
}

// encode fills l.buf with the frames of recs.
func (l *Log) encode(s *segment, recs []record.Record, durable int64) {
	l.buf, l.frames = l.buf[:0], l.frames[:0]
	for len(recs) > 0 {
		n, size := 0, frameHeader
		for n < len(recs) && (n == 0 || size+len(recs[n].Raw) <= frameTarget) {
			size += len(recs[n].Raw)
			n++
		}
		l.encodeFrame(s, recs[:n], durable)
		recs = recs[n:]
	}
}

// encodeFrame appends one frame to l.buf, which will be written to the end of s.
func (l *Log) encodeFrame(s *segment, recs []record.Record, durable int64) {
	start := len(l.buf)
	off := s.end + int64(start)
	var headerSpace [frameHeader]byte
	l.buf = append(l.buf, headerSpace[:]...)
	for i := range recs {
		l.buf = append(l.buf, recs[i].Raw...)
	}
	l.frames = append(l.frames, bufferedFrame{indexEntry{recs[0].Zxid, off}, int64(len(l.buf) - start)})
	h := frame{durable: durable, committed: l.committed, count: uint32(len(recs))}
	if block := l.packer.compress(l.buf[start+frameHeader:]); block != nil {
		l.buf, h.packed = append(l.buf[:start+frameHeader], block...), true
	}
	h.length = int64(len(l.buf) - start - frameHeader)
	putFrame(l.buf[start:], off, s.generation, h)
}

// advanceSegment updates s after the frames in l.buf were written to its end. The caller holds Log.mu if s can have readers.
func (l *Log) advanceSegment(s *segment) {
	for _, w := range l.frames {
		s.indexFrame(w.indexEntry, w.size)
	}
	s.end += int64(len(l.buf))
}

// Sync makes everything appended durable.
func (l *Log) Sync() error {
	if l.onlySealsDirty { // an election must not wait for an fsync that covers only seals
		return l.failed
	}
	return l.fsyncFrames()
}

// fsyncFrames makes all frames durable, including seals.
func (l *Log) fsyncFrames() error {
	if l.failed != nil {
		return l.failed
	}
	s := l.active()
	if l.durable == s.end {
		return nil
	}
	if err := s.f.Sync(); err != nil {
		return l.failPermanently("sync "+s.name, err)
	}
	l.durable = s.end
	return nil
}

// WriteSeal durably notes that everything appended is durable, so that later damage is not mistaken for
// a torn tail. Call it when the log is idle; further calls are cheap.
func (l *Log) WriteSeal() error {
	if err := l.fsyncFrames(); err != nil || l.sealed {
		return err
	}
	if err := l.appendSealFrame(true); err != nil {
		return err
	}
	return l.fsyncFrames()
}

// SealWithoutFsync is like WriteSeal, but does not fsync the seal. Readers see it at once, and it survives the end of the process.
// It is safe from a power cut only once later records have been fsynced, or WriteSeal has been called.
func (l *Log) SealWithoutFsync() error {
	if err := l.Sync(); err != nil || l.sealed {
		return err
	}
	l.onlySealsDirty = true
	return l.appendSealFrame(false)
}

// appendSealFrame adds a seal, a frame without records, to the active segment. fsyncNext means the same as in Log.writeBufferedFrames.
func (l *Log) appendSealFrame(fsyncNext bool) error {
	s := l.active()
	// If earlier frames are not durable yet, this seal cannot vouch for them, so WriteSeal must add another one later.
	// Without that second seal, older releases would copy the segment when they open the log.
	coversAll := l.durable == s.end
	l.buf = append(l.buf[:0], make([]byte, frameHeader)...)
	putFrame(l.buf, s.end, s.generation, frame{durable: l.durable, committed: l.committed})
	if err := l.writeBufferedFrames(s, fsyncNext); err != nil {
		return err
	}
	l.mu.Lock()
	s.end += frameHeader
	l.mu.Unlock()
	l.sealed = coversAll
	return nil
}

// errUnfinished prevents the shutdown from counting as clean. If it counted as clean, the next start would mistake the
// partial write for damage.
var errUnfinished = errors.New("the log ends with a write for which the disk had no space")

// Close seals and closes the log. Current readers can finish.
func (l *Log) Close() error {
	if l.o.ReadOnly || l.unrepaired != nil {
		return l.closeWithError(nil)
	}
	err := l.WriteSeal()
	if errors.Is(l.failed, ErrClosed) {
		return err
	}
	if err == nil && l.partialWriteEnd > 0 {
		err = errUnfinished
	}
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.release(l.active())
	l.failed = ErrClosed
	return errors.Join(err, l.closeFiles())
}

// closeFiles closes the log's files that are not segments.
func (l *Log) closeFiles() (err error) {
	if l.next.f != nil {
		err = l.next.f.Close()
	}
	if l.dir != nil {
		err = errors.Join(err, l.dir.Close())
	}
	return err
}

// LastZxid returns the zxid of the last record, or the base of an empty log.
func (l *Log) LastZxid() zxid.Zxid {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// LastChainHash returns the chain hash at LastZxid.
func (l *Log) LastChainHash() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.chain
}

// Base returns the zxid before the first record, and its chain.
func (l *Log) Base() (zxid.Zxid, uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.segs) == 0 { // a new log before Repair
		return 0, 0
	}
	return l.segs[0].base, l.segs[0].header.chain
}

// EpochEnds returns the last record of each epoch in the log, including the base's epoch.
func (l *Log) EpochEnds() []record.Span {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.spans)
}

// Bytes returns the total size of all segments in use.
func (l *Log) Bytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sum int64
	for _, s := range l.segs {
		sum += s.end
	}
	return sum
}

// Stats returns the counters.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stats
}

// BindCluster sets the cluster id for all new segments.
func (l *Log) BindCluster(id [16]byte) { l.o.ClusterID = id }
