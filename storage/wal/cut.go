package wal

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// rebuildBatch is how much of a segment copySegmentThrough copies with one write.
const rebuildBatch = 1 << 20

// copySegmentThrough copies the records of src up to and including z into a new segment with the same base, but does not install
// that segment. It returns the chain hash at z. It keeps the boundaries of frames, because records that are grouped
// differently might compress worse, and no longer fit into the file. Only the frame with z can become longer, if its
// remaining records are no longer worth compressing. It grows by at most an eighth of frameTarget.
func (l *Log) copySegmentThrough(src *segment, z zxid.Zxid) (*segment, uint64, error) {
	h := src.header
	h.generation = l.generation + 1
	dst, err := l.beginSegment(h)
	if err != nil {
		return nil, 0, err
	}
	chain, lastCopied := h.chain, h.base
	l.buf, l.frames = l.buf[:0], l.frames[:0]
	flush := func() error {
		_, err := dst.f.WriteAt(l.buf, dst.end)
		l.advanceSegment(dst)
		l.buf, l.frames = l.buf[:0], l.frames[:0]
		return err
	}
	err = src.walk(src.cursor(segmentHeader, src.end), h.base, func(recs []record.Record) (more bool, err error) {
		for len(recs) > 0 && recs[len(recs)-1].Zxid > z {
			recs = recs[:len(recs)-1]
		}
		if len(recs) == 0 {
			return false, nil
		}
		chain, lastCopied = recs[len(recs)-1].Chain, recs[len(recs)-1].Zxid
		l.encodeFrame(dst, recs, segmentHeader)
		if len(l.buf) > rebuildBatch {
			err = flush()
		}
		return true, err
	})
	if err == nil && len(l.buf) > 0 {
		err = flush()
	}
	if err == nil && lastCopied != z {
		err = fmt.Errorf("%w: %v in %s", ErrUnknown, z, src.name)
	}
	if err != nil {
		return nil, 0, errors.Join(err, dst.f.Close())
	}
	return dst, chain, nil
}

// TruncateAfter removes every record after z, which must be in the log.
// The change is durable when it returns (rule truncate-before-append). As with Append, an error is
// final if the log has begun to change.
//
// Nothing is lost, because the removed records were never committed: a leader has all committed records, and the caller
// has found that its leader lacks these.
func (l *Log) TruncateAfter(z zxid.Zxid) error {
	if l.failed != nil {
		return l.failed
	}
	if base := l.segs[0].base; z < base {
		return fmt.Errorf("%w: cannot truncate to %v, the log begins after %v", ErrTrimmed, z, base)
	}
	if !l.contains(z) {
		return fmt.Errorf("%w: cannot truncate to %v, the log ends with %v", ErrUnknown, z, l.last)
	}
	if z == l.last {
		return l.Sync()
	}
	if err := l.prepareSpareSegment(); err != nil {
		return err
	}
	i := l.segmentOf(z)
	later, old, active := slices.Clone(l.segs[i+1:]), l.segs[i], l.active()
	// Keep the old segment's file open from here on. If it were closed, a reader of that segment would open it by name,
	// and could get the new file that replaces it.
	if err := l.acquire(old); err != nil {
		return err
	}
	defer l.release(old)
	fresh, chain, err := l.copySegmentThrough(old, z)
	if err != nil {
		return l.failPermanently("truncate the log", err)
	}
	l.mu.Lock()
	l.segs = l.segs[:i+1]
	l.spans = record.CutSpans(l.spans, z)
	l.last, l.chain = z, chain
	l.mu.Unlock()
	l.release(active)
	// Remove the newest first, and fsync after each, so that a crash never leaves a gap.
	for _, s := range slices.Backward(later) {
		err := l.removeOrRecycle(s)
		if err == nil {
			err = l.dir.Sync()
		}
		if err != nil {
			return l.failPermanently("truncate the log", errors.Join(err, fresh.f.Close()))
		}
	}
	if err := l.installSegment(fresh); err != nil {
		return l.failPermanently("truncate the log", err)
	}
	l.mu.Lock()
	l.segs[i] = fresh
	l.mu.Unlock()
	l.durable, l.sealed = fresh.end, false
	return nil
}

// ResetTo empties the log. The next record must follow base, which has the given chain. The change
// is atomic, and durable when ResetTo returns (rule install-all-or-nothing).
//
// The caller must have a verified snapshot as of base, which has all committed records of the log.
func (l *Log) ResetTo(base zxid.Zxid, chain uint64) error {
	if l.failed != nil {
		return l.failed
	}
	if err := l.prepareSpareSegment(); err != nil {
		return err
	}
	for _, s := range l.segs {
		if s.base == base {
			if err := l.acquire(s); err != nil { // as in TruncateAfter
				return err
			}
			defer l.release(s)
		}
	}
	generation := l.generation + 1
	s, err := l.beginSegment(header{
		cluster:    l.o.ClusterID,
		generation: generation,
		floor:      generation,
		base:       base,
		chain:      chain,
	})
	if err == nil {
		// This invalidates all other segments, even if their files still exist.
		err = l.installSegment(s)
	}
	if err != nil {
		return l.failPermanently("empty the log", err)
	}
	l.mu.Lock()
	old, active := l.segs, l.active()
	l.segs, l.floor = []*segment{s}, generation
	l.resetEndToBase(s)
	l.mu.Unlock()
	l.release(active)
	l.durable, l.sealed = s.end, false
	for _, replaced := range old {
		if replaced.name == s.name {
			continue
		}
		if failure := l.removeOrRecycle(replaced); errors.Is(failure, vfs.ErrInUse) {
			l.obsolete = append(l.obsolete, replaced)
		} else {
			err = errors.Join(err, failure)
		}
	}
	if err = errors.Join(err, l.dir.Sync()); err != nil {
		return l.failPermanently("empty the log", err)
	}
	return nil
}

// resetEndToBase makes the log end where s begins. The caller holds Log.mu.
func (l *Log) resetEndToBase(s *segment) {
	l.last, l.chain, l.spans = s.base, s.header.chain, nil
	if s.base != 0 {
		l.spans = record.ExtendSpans(nil, s.base)
	}
}

// TrimThrough removes the oldest segments that have no record after z, but never the active one.
// The caller must have a verified snapshot as of z or later (rule keep-good-snapshots).
//
// If another program has a file open on Windows, the error is not final: the log is trimmed, and
// the next call removes the file.
func (l *Log) TrimThrough(z zxid.Zxid) error {
	if l.failed != nil {
		return l.failed
	}
	for len(l.segs) > 1 && l.segs[1].base <= z {
		l.mu.Lock()
		old := l.segs[0]
		l.segs = slices.Clone(l.segs[1:])
		base := l.segs[0].base
		l.spans = slices.DeleteFunc(l.spans, func(s record.Span) bool { return s.Epoch < base.Epoch() })
		l.mu.Unlock()
		l.obsolete = append(l.obsolete, old)
	}
	return l.removeObsoleteSegments()
}
