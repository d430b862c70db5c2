package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Salvage reads a damaged log without changing it. It calls fn in order for every record that is still readable, committed or not,
// so there may be gaps between them. It returns the places that it had to skip, one for each segment at most.
func Salvage(fsys vfs.FS, dir string, fn func(record.Record) error) (damage []*CorruptError, err error) {
	names, err := segmentNames(fsys, dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMissing, err)
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: %s has no segment", ErrMissing, dir)
	}
	floor := uint64(0)
	for _, name := range names {
		// A file that cannot be opened is skipped here, because the next loop returns that error.
		if f, err := fsys.Open(path.Join(dir, name)); err == nil {
			h, _ := readHeader(f) // zero if it is damaged
			floor = max(floor, h.floor)
			_ = f.Close() // read only
		}
	}
	for _, name := range names {
		f, err := fsys.Open(path.Join(dir, name))
		if err != nil {
			return nil, err
		}
		base, _ := vfs.ParseNumberedName(segmentPrefix, name)
		s := salvager{name: name, last: zxid.Zxid(base), fn: fn}
		if err := errors.Join(s.read(zeroFilledFile{f}, floor), f.Close()); err != nil {
			return nil, err
		}
		if s.damage != nil {
			damage = append(damage, s.damage)
		}
	}
	return damage, nil
}

// LastReadableZxid returns the last readable record of a log, or its base. It reads only the newest segment, even while it is written.
func LastReadableZxid(fsys vfs.FS, dir string) (zxid.Zxid, error) {
	names, err := segmentNames(fsys, dir)
	if err != nil || len(names) == 0 {
		return 0, err
	}
	name := names[len(names)-1]
	f, err := fsys.Open(path.Join(dir, name))
	if err != nil {
		return 0, err
	}
	base, _ := vfs.ParseNumberedName(segmentPrefix, name)
	s := salvager{name: name, last: zxid.Zxid(base), fn: func(record.Record) error { return nil }}
	err = errors.Join(s.read(zeroFilledFile{f}, 0), f.Close())
	return s.last, err
}

// salvager reads one segment for Salvage.
type salvager struct {
	name   string
	fn     func(record.Record) error
	last   zxid.Zxid
	blocks decompressor
	damage *CorruptError // the first damage found in the segment
}

func (s *salvager) noteSkippedDamage(off int64, reason string) {
	if s.damage == nil {
		s.damage = &CorruptError{File: s.name, Offset: off, After: s.last, Reason: reason}
	}
}

func (s *salvager) read(f vfs.File, floor uint64) error {
	size, err := f.Size()
	if err != nil {
		return err
	}
	w := &bufferedReader{f: f, limit: size}
	h, err := readHeader(f)
	switch {
	case formats.IsUnknown(err):
		return err
	case err != nil:
		s.noteSkippedDamage(0, errHeader.Error())
		if size < segmentHeader+frameHeader {
			return nil
		}
		first, err := w.at(segmentHeader, frameHeader)
		if err != nil {
			return err
		}
		h.generation = binary.LittleEndian.Uint64(first[8:])
	}
	if h.generation < floor {
		return nil // a ResetTo has invalidated this segment
	}
	for off := int64(segmentHeader); off >= 0; {
		off, err = s.salvageNextFrame(w, off, h)
	}
	return err
}

// salvageNextFrame reads the first frame at or after the given offset. It returns the offset at which to continue, or -1 at the
// end.
func (s *salvager) salvageNextFrame(w *bufferedReader, off int64, segment header) (next int64, err error) {
	at, err := nextFrame(w, off, segment)
	if err != nil || at < 0 {
		return -1, err
	}
	b, err := w.at(at, frameHeader)
	if err != nil {
		return -1, err
	}
	h, valid := getFrame(b, at, segment)
	valid = valid && h.length <= w.limit-at-frameHeader
	if !valid || at != off {
		s.noteSkippedDamage(off, "no valid frame header")
	}
	if !valid {
		return at + 1, nil
	}
	next = at + frameHeader + h.length
	body, err := w.at(at+frameHeader, int(h.length))
	if err != nil {
		return -1, err
	}
	records, err := s.decode(body, h)
	if err != nil {
		s.noteSkippedDamage(at, err.Error())
		return next, nil
	}
	for _, r := range records {
		if err := s.fn(r); err != nil {
			return -1, err
		}
		s.last = r.Zxid
	}
	return next, nil
}

func (s *salvager) decode(body []byte, h frame) (records []record.Record, err error) {
	if h.packed {
		if body, err = s.blocks.decompress(body); err != nil {
			return nil, err
		}
	}
	if records, err = record.DecodeAll(body, nil); err == nil && uint32(len(records)) != h.count {
		err = fmt.Errorf("%d records, want %d", len(records), h.count)
	}
	return records, err
}

// nextFrame returns the offset of this segment's first frame, valid or not, at or after the given offset. It returns -1
// if there is none.
func nextFrame(w *bufferedReader, off int64, s header) (int64, error) {
	var needle [12]byte
	binary.LittleEndian.PutUint32(needle[:], frameMagic)
	binary.LittleEndian.PutUint64(needle[4:], s.generation)
	// The first read covers only one header, because the frame usually begins right at the given offset.
	for size := int64(frameHeader); w.limit-off >= frameHeader; size = windowSize {
		b, err := w.at(off, int(min(size, w.limit-off)))
		if err != nil {
			return -1, err
		}
		if i := int64(findFrame(b, needle)); i >= 0 && w.limit-off-i >= frameHeader {
			return off + i, nil
		}
		off += int64(len(b)) - frameHeader + 1
	}
	return -1, nil
}

// zeroFilledFile reads zeros in place of the sectors that the disk cannot read.
type zeroFilledFile struct{ vfs.File }

func (f zeroFilledFile) ReadAt(b []byte, off int64) (int, error) {
	if n, err := f.File.ReadAt(b, off); err == nil || errors.Is(err, io.EOF) {
		return n, err
	}
	for done := 0; done < len(b); {
		at := off + int64(done)
		piece := b[done:min(len(b), done+int(sectorBytes-at%sectorBytes))]
		if n, _ := f.File.ReadAt(piece, at); n < len(piece) {
			clear(piece)
		}
		done += len(piece)
	}
	return len(b), nil
}
