package wal

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// openSegmentAfter returns the segment with the record after z and keeps its file open until the caller calls release. It returns
// nil if z is the last record.
func (l *Log) openSegmentAfter(z zxid.Zxid) (s *segment, from, end int64, err error) {
	s, from, end, err = l.pinSegmentAfter(z)
	if s == nil {
		return nil, 0, 0, err
	}
	if err := l.openPinnedSegment(s); err != nil {
		l.noteDamage(s, err)
		return nil, 0, 0, err
	}
	return s, from, end, nil
}

// pinSegmentAfter is the part of locate that needs the lock. It counts the caller among the users of the segment that it returns.
func (l *Log) pinSegmentAfter(z zxid.Zxid) (s *segment, from, end int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if base := l.segs[0].base; z < base {
		return nil, 0, 0, fmt.Errorf("%w: %v, the log begins after %v", ErrTrimmed, z, base)
	}
	if !l.contains(z) {
		return nil, 0, 0, fmt.Errorf("%w: %v, the log ends with %v", ErrUnknown, z, l.last)
	}
	if z == l.last {
		return nil, 0, 0, nil
	}
	s = l.segs[l.segmentOf(z)]
	if l.closed {
		return nil, 0, 0, ErrClosed
	}
	s.users++
	return s, s.indexedOffsetFor(z), s.end, nil
}

// ContainsOrStartsAfter reports whether the log has the record z, or begins at or after it. Comparing z with the last record is not
// enough: the log may end in a later epoch that has branched off before z (rule compare-epochs-not-zxids).
func (l *Log) ContainsOrStartsAfter(z zxid.Zxid) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return z < l.segs[0].base || l.contains(z)
}

// contains reports whether z is the base or a record of the log.
func (l *Log) contains(z zxid.Zxid) bool {
	base := l.segs[0].base
	if z <= base {
		return z == base
	}
	for _, span := range l.spans {
		if span.Epoch == z.Epoch() {
			return z.Counter() <= span.Last
		}
	}
	return false
}

// segmentOf returns the index of the newest segment whose base is at most z.
func (l *Log) segmentOf(z zxid.Zxid) int {
	i := len(l.segs) - 1
	for i > 0 && l.segs[i].base > z {
		i--
	}
	return i
}

// Read appends to dst the encoded records that follow the given zxid: as many as fit into maxBytes, but at least one if
// there is one. It includes records that are not durable yet.
func (l *Log) Read(after zxid.Zxid, maxBytes int, dst []byte) ([]byte, error) {
	start := len(dst)
	for {
		s, from, end, err := l.openSegmentAfter(after)
		if err != nil && len(dst) > start {
			// The log may have been truncated in the meantime. The records read so far are valid, and an error that
			// persists is returned by the next call.
			return dst, nil
		}
		if err != nil || s == nil {
			return dst, err
		}
		full, previous := false, after
		err = s.walk(s.cursor(from, end), after, func(recs []record.Record) (bool, error) {
			for _, r := range recs {
				if len(dst) > start && len(dst)-start+len(r.Raw) > maxBytes {
					full = true
					return false, nil
				}
				dst, after = append(dst, r.Raw...), r.Zxid
			}
			return true, nil
		})
		l.release(s)
		l.noteDamage(s, err)
		invariant.Assert(err != nil || full || after > previous, "%s ends without the record after %v", s.name, previous)
		if err != nil || full || len(dst)-start >= maxBytes {
			return dst, err
		}
	}
}

// ForEach calls fn for all records that follow the given zxid, several at a time. They are valid only during the call.
func (l *Log) ForEach(after zxid.Zxid, fn func([]record.Record) error) error {
	for {
		s, from, end, err := l.openSegmentAfter(after)
		if err != nil || s == nil {
			return err
		}
		previous := after
		err = s.walk(s.cursor(from, end), after, func(recs []record.Record) (bool, error) {
			after = recs[len(recs)-1].Zxid
			return true, fn(recs)
		})
		l.release(s)
		invariant.Assert(err != nil || after > previous, "%s ends without the record after %v", s.name, previous)
		if err != nil {
			return err
		}
	}
}
