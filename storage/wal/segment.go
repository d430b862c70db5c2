package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"sort"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	segmentMagic   = "ZKPRWAL\x00"
	segmentVersion = 2
	segmentHeader  = 512 // one sector, which a disk writes atomically
	headerBytes    = 72
	indexEvery     = 64 << 10
	segmentPrefix  = "log."
	sparePrefix    = "spare."
)

var (
	errHeader = errors.New("invalid segment header")
	errFrame  = errors.New("invalid frame")
)

// header is the first sector of a segment.
type header struct {
	cluster    [16]byte
	generation uint64
	floor      uint64    // segments with a lower generation are invalid, see ResetTo
	base       zxid.Zxid // the record before the first one
	chain      uint64    // the hash of all records up to base
}

func (h header) encode() []byte {
	b := make([]byte, segmentHeader)
	copy(b, segmentMagic)
	binary.LittleEndian.PutUint32(b[8:], segmentVersion)
	copy(b[16:], h.cluster[:])
	binary.LittleEndian.PutUint64(b[32:], h.generation)
	binary.LittleEndian.PutUint64(b[40:], h.floor)
	binary.LittleEndian.PutUint64(b[48:], uint64(h.base))
	binary.LittleEndian.PutUint64(b[56:], h.chain)
	binary.LittleEndian.PutUint32(b[64:], crc32.Checksum(b[:64], castagnoli))
	return b
}

func readHeader(f vfs.File) (header, error) {
	b := make([]byte, headerBytes)
	if n, err := f.ReadAt(b, 0); n < len(b) {
		return header{}, fmt.Errorf("%w: %d bytes: %w", errHeader, n, err)
	}
	if string(b[:8]) != segmentMagic || crc32.Checksum(b[:64], castagnoli) != binary.LittleEndian.Uint32(b[64:]) {
		return header{}, errHeader
	}
	if err := formats.Check("the log", int(binary.LittleEndian.Uint32(b[8:])), segmentVersion); err != nil {
		return header{}, err
	}
	h := header{
		generation: binary.LittleEndian.Uint64(b[32:]),
		floor:      binary.LittleEndian.Uint64(b[40:]),
		base:       zxid.Zxid(binary.LittleEndian.Uint64(b[48:])),
		chain:      binary.LittleEndian.Uint64(b[56:]),
	}
	copy(h.cluster[:], b[16:])
	return h, nil
}

// indexEntry is one entry of a segment's sparse index.
type indexEntry struct {
	first zxid.Zxid // the first record of the frame at this offset
	off   int64
}

// segment is a part of the log. The writer owns it, and holds Log.mu to change fields that readers use.
type segment struct {
	header
	name           string
	f              vfs.File // nil while the segment has no users
	users          int      // counts the readers, and the writer if the segment is active
	end            int64    // the end of the last frame
	damage         error    // why it could not be read; nil if it could
	index          []indexEntry
	unindexedBytes int64   // total size of the frames since the last one in the index, including that one
	bytesBefore    []int64 // for each entry of the index, the total size of the earlier frames
	frameBytes     int64   // total size of all frames

	// For DetectTruncation:
	size     int64 // the largest size that the file was seen to have
	cutShort bool
}

// acquire keeps the file of s open until the caller calls release. Segments are open only while they are in use, so the
// number of open files does not grow with the log.
func (l *Log) acquire(s *segment) error {
	l.mu.Lock()
	s.users++
	l.mu.Unlock()
	return l.openPinnedSegment(s)
}

// openPinnedSegment opens the file of s for a caller that has counted itself among the users. After an error, the caller no longer counts.
//
// Opening a file may block on the disk, so Log.mu is not held during that operation (rule no-disk-under-a-lock). If the
// segment leaves the log in the meantime, its name may belong to another file or to none, and open returns ErrTrimmed.
func (l *Log) openPinnedSegment(s *segment) error {
	l.mu.Lock()
	isOpen := s.f != nil
	l.mu.Unlock()
	if isOpen {
		return nil
	}
	f, err := l.fs.OpenWrite(l.path(s.name))
	// If another program has the file open, open it read-only. That is enough, because only the active segment is
	// written, and it is always open already.
	if errors.Is(err, vfs.ErrInUse) {
		f, err = l.fs.Open(l.path(s.name))
	}
	opened := err == nil

	l.mu.Lock()
	kept := false
	switch {
	case s.f != nil: // another user was faster
		err = nil
	case !slices.Contains(l.segs, s):
		err = fmt.Errorf("%w: %s was removed", ErrTrimmed, s.name)
	case opened:
		s.f = f
		kept = true
	}
	if err != nil {
		s.users--
	}
	l.mu.Unlock()

	if opened && !kept {
		_ = f.Close() // it was not used
	}
	return err
}

// release ends a use of s. The last user closes the file.
func (l *Log) release(s *segment) {
	var unused vfs.File
	l.mu.Lock()
	s.users--
	if s.users == 0 {
		unused = s.f
		s.f = nil
	}
	l.mu.Unlock()
	if unused != nil {
		_ = unused.Close() // everything in it is durable, or nothing needs it
	}
}

func segmentName(base zxid.Zxid) string { return vfs.NumberedName(segmentPrefix, uint64(base)) }

// indexFrame extends the index. size is the length of the frame's header and uncompressed records, which determines a
// reader's work. The compressed size on disk can be far smaller.
func (s *segment) indexFrame(m indexEntry, size int64) {
	if len(s.index) == 0 || s.unindexedBytes >= indexEvery {
		s.index, s.unindexedBytes = append(s.index, m), 0
		s.bytesBefore = append(s.bytesBefore, s.frameBytes)
	}
	s.unindexedBytes += size
	s.frameBytes += size
}

// indexedOffsetFor returns the offset of a frame at or before the record that follows the given zxid.
func (s *segment) indexedOffsetFor(after zxid.Zxid) int64 {
	i := sort.Search(len(s.index), func(i int) bool { return s.index[i].first > after })
	if i == 0 {
		return segmentHeader
	}
	return s.index[i-1].off
}

func (s *segment) cursor(from, end int64) *cursor {
	c := new(cursor)
	c.reset(s, from, end)
	return c
}

// reset makes c read a part of s. It keeps its buffers, but not their content.
func (c *cursor) reset(s *segment, from, end int64) {
	c.w, c.segment, c.off = bufferedReader{f: s.f, limit: end, buf: c.w.buf[:0]}, s.header, from
}

// walk calls fn for the cursor's records that follow the given zxid, frame by frame, until fn returns false. Records
// are valid only during the call.
//
// One damaged byte in a compressed block can turn a record into a valid copy of another one. So
// walk also checks the number and the order of a frame's records.
func (s *segment) walk(c *cursor, after zxid.Zxid, fn func([]record.Record) (bool, error)) error {
	var last zxid.Zxid // 0: not known yet
	recs := c.recs
	defer func() { c.recs = recs }()
	for {
		b, count, err := c.next()
		if err == nil && b == nil {
			return nil
		}
		if err == nil {
			if recs, err = record.DecodeAll(b, recs[:0]); err == nil && uint32(len(recs)) != count {
				err = fmt.Errorf("%w: %d records, want %d", errFrame, len(recs), count)
			}
		}
		begin := 0
		for i := 0; err == nil && i < len(recs); i++ {
			r := recs[i]
			if last != 0 && !r.Zxid.Follows(last) {
				err = fmt.Errorf("%w: record %v after %v", errFrame, r.Zxid, last)
				break
			}
			last = r.Zxid
			if last <= after {
				begin = i + 1
			}
		}
		if errors.Is(err, errFrame) || errors.Is(err, record.ErrCorrupt) || errors.Is(err, record.ErrShort) {
			return &CorruptError{File: s.name, Offset: c.at, After: max(after, last), Reason: err.Error()}
		}
		if err != nil {
			return fmt.Errorf("read %s at byte %d: %w", s.name, c.at, withoutSpareName(err))
		}
		if begin == len(recs) {
			continue
		}
		if more, err := fn(recs[begin:]); err != nil || !more {
			return err
		}
	}
}
