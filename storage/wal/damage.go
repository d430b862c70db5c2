package wal

import (
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ScrubPosition is how far Scrub has read. The zero value is the beginning of the log.
type ScrubPosition struct {
	generation uint64
	off        int64
	// The cursor is kept so that its buffers are reused. Allocating new ones would keep the server from counting as
	// idle, and only an idle server returns memory to the system.
	cursor *cursor
}

// Scrub reads about the given number of bytes of the log from the disk, and notes any damage, which Damage then
// reports. It returns where to continue and how much it has read, which is 0 at the end of the log.
func (l *Log) Scrub(from ScrubPosition, size int64) (next ScrubPosition, read int64) {
	l.mu.Lock()
	i := slices.IndexFunc(l.segs, func(s *segment) bool { return s.generation >= from.generation && s.damage == nil })
	if i < 0 || l.closed {
		l.mu.Unlock()
		return from, 0
	}
	s, end := l.segs[i], l.segs[i].end
	if s.generation != from.generation {
		from.generation, from.off = s.generation, 0
	}
	if from.cursor == nil {
		from.cursor = new(cursor)
	}
	s.users++
	l.mu.Unlock()
	err := l.openPinnedSegment(s)
	off := end
	if err == nil {
		// Try again after a failure, because a disk may fail a single read.
		if off, err = l.scrubSegment(s, from.cursor, from.off, end, size); err != nil {
			off, err = l.scrubSegment(s, from.cursor, from.off, end, size)
		}
		l.release(s)
	}
	l.noteDamage(s, err)
	if err != nil || off >= end {
		return ScrubPosition{s.generation + 1, 0, from.cursor}, max(1, off-from.off)
	}
	return ScrubPosition{s.generation, off, from.cursor}, off - from.off
}

// CheckSegmentEnds reads the header and the last frames of every segment, and notes damage for Damage. That is quick, and finds
// files that were deleted, emptied, cut short, or overwritten with an earlier copy.
func (l *Log) CheckSegmentEnds() {
	l.mu.Lock()
	segments := slices.Clone(l.segs)
	l.mu.Unlock()
	c := new(cursor)
	for _, s := range segments {
		l.noteDamage(s, l.checkHeaderAndLastFrames(s, c))
	}
}

func (l *Log) checkHeaderAndLastFrames(s *segment, c *cursor) error {
	if err := l.acquire(s); err != nil {
		return err
	}
	defer l.release(s)
	if err := l.checkHeader(s); err != nil {
		return err
	}
	l.mu.Lock()
	c.reset(s, s.indexedOffsetFor(l.last), s.end)
	l.mu.Unlock()
	return s.walk(c, s.base, func([]record.Record) (bool, error) { return true, nil })
}

// checkHeader checks that the name of s leads to its file, and that the file begins as it should.
func (l *Log) checkHeader(s *segment) error {
	if l.isUnlinked(s.f, s.name) {
		return errUnlinked(s.name)
	}
	if _, err := l.fs.Stat(l.path(s.name)); err != nil { // works even if the file system cannot tell files apart
		return err
	}
	if h, err := readHeader(s.f); err != nil || h != s.header {
		return &CorruptError{File: s.name, After: s.base, Reason: errHeader.Error()}
	}
	return nil
}

// scrubSegment reads the frames of s, starting at the given offset. If that offset is 0, it checks the header too. It returns
// the offset of the next frame.
func (l *Log) scrubSegment(s *segment, c *cursor, from, end, size int64) (int64, error) {
	vfs.EvictFromPageCache(s.f, from, min(end-from, size+windowSize))
	if from == 0 {
		if err := l.checkHeader(s); err != nil {
			return end, err
		}
	}
	c.reset(s, max(from, segmentHeader), end)
	err := s.walk(c, s.base, func([]record.Record) (bool, error) { return c.off-from < size, nil })
	return c.off, err
}

// noteDamage records that reading a segment has failed, unless the machine has only run out of a resource.
func (l *Log) noteDamage(s *segment, err error) {
	if err == nil || vfs.IsOutOfResources(err) {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s.damage == nil {
		s.damage = err
	}
}

// Damage is what Read and Scrub have found in the segments that are still part of the log.
type Damage struct {
	Err error // nil if there is no damage
	// Through is the last record of the last damaged segment. To remove the damage, call TrimThrough with this zxid or
	// a later one.
	Through zxid.Zxid
	// Active is set if that segment is still written to. Call RollIfDamaged first.
	Active bool
}

// Damage returns the known damage.
func (l *Log) Damage() (d Damage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, s := range l.segs {
		if s.damage == nil {
			continue
		}
		d.Err, d.Through, d.Active = errors.Join(d.Err, s.damage), l.last, i+1 == len(l.segs)
		if !d.Active {
			d.Through = l.segs[i+1].base
		}
	}
	return d
}

// RollIfDamaged begins a new segment if the active one is damaged. As with Append, the log stays usable if the disk has no space for it.
func (l *Log) RollIfDamaged() error {
	if l.failed != nil || !l.Damage().Active {
		return l.failed
	}
	return l.rotate()
}

// SegmentAfterDamage returns the base of the segment that follows the one in which Open has found damage. The second result is
// true if there is such a segment, and a snapshot as of z contains all records before it.
func SegmentAfterDamage(fsys vfs.FS, dir string, damage *CorruptError, z zxid.Zxid) (base zxid.Zxid, covered bool) {
	names, err := segmentNames(fsys, dir)
	i := slices.Index(names, damage.File)
	if err != nil || i < 0 || i+1 == len(names) {
		return 0, false
	}
	next, _ := vfs.ParseNumberedName(segmentPrefix, names[i+1])
	return zxid.Zxid(next), zxid.Zxid(next) <= z
}

// DropSegmentsThroughDamage removes the damaged segment of a closed log, and all segments before it. It changes nothing if
// SegmentAfterDamage returns false. It compares only zxids, so the caller must know that the snapshot and the rest of the log
// have all that the server has acknowledged.
func DropSegmentsThroughDamage(fsys vfs.FS, dir string, damage *CorruptError, z zxid.Zxid) (dropped bool, err error) {
	base, covered := SegmentAfterDamage(fsys, dir, damage, z)
	if !covered {
		return false, nil
	}
	names, err := segmentNames(fsys, dir)
	if err != nil {
		return false, err
	}
	for _, name := range names { // one at a time, as in TrimThrough
		if name >= segmentName(base) {
			break
		}
		if err := errors.Join(fsys.Remove(dir+"/"+name), fsys.SyncDir(dir)); err != nil {
			return false, fmt.Errorf("remove a damaged log segment: %w", err)
		}
	}
	return true, nil
}

// segmentNames returns the names of a log's segments, oldest first.
func segmentNames(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.List(dir)
	return slices.DeleteFunc(names, func(name string) bool {
		_, segment := vfs.ParseNumberedName(segmentPrefix, name)
		return !segment
	}), err
}
