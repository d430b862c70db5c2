package wal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	frameMagic  = 0x4d52465a // "ZFRM"
	frameHeader = 40
	// frameTarget is the size at which Append begins another frame, so that a reader that starts in
	// the middle of the log skips few records.
	frameTarget = 64 << 10
	// packedFlag in a frame's length says that the records are compressed.
	packedFlag = 1 << 31
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// frame is a decoded frame header.
type frame struct {
	durable   int64     // the offset up to which the segment was durable when the frame was written
	committed zxid.Zxid // known to be committed when the frame was written
	length    int64     // length of the stored records, compressed or not
	count     uint32    // number of records
	packed    bool      // the records are compressed
}

func (h frame) isSeal() bool { return h.length == 0 && !h.packed }

// frameChecksum returns the checksum of a frame's header and offset.
func frameChecksum(b []byte, off int64) uint32 {
	// Add the eight bytes of the offset without package crc32, which would move them to the heap.
	offset, crc := uint64(off), ^uint32(0)
	for range 8 {
		crc = castagnoli[byte(crc)^byte(offset)] ^ crc>>8
		offset >>= 8
	}
	return crc32.Update(^crc, castagnoli, b[8:frameHeader])
}

// putFrame writes the header of a frame at offset off to b[:frameHeader].
func putFrame(b []byte, off int64, generation uint64, h frame) {
	binary.LittleEndian.PutUint32(b, frameMagic)
	binary.LittleEndian.PutUint64(b[8:], generation)
	binary.LittleEndian.PutUint64(b[16:], uint64(h.durable))
	length := uint32(h.length)
	if h.packed {
		length |= packedFlag
	}
	binary.LittleEndian.PutUint32(b[24:], length)
	binary.LittleEndian.PutUint32(b[28:], h.count)
	binary.LittleEndian.PutUint64(b[32:], uint64(h.committed))
	binary.LittleEndian.PutUint32(b[4:], frameChecksum(b, off))
}

// getFrame decodes the frame header at offset off of segment s.
func getFrame(b []byte, off int64, s header) (frame, bool) {
	if binary.LittleEndian.Uint32(b) != frameMagic ||
		binary.LittleEndian.Uint64(b[8:]) != s.generation ||
		binary.LittleEndian.Uint32(b[4:]) != frameChecksum(b, off) {
		return frame{}, false
	}
	h := frame{
		durable:   int64(binary.LittleEndian.Uint64(b[16:])),
		committed: zxid.Zxid(binary.LittleEndian.Uint64(b[32:])),
		length:    int64(binary.LittleEndian.Uint32(b[24:])),
		count:     binary.LittleEndian.Uint32(b[28:]),
	}
	if h.length >= packedFlag {
		h.length, h.packed = h.length-packedFlag, true
	}
	return h, true
}

// bufferedReader reads a file sequentially through one buffer.
type bufferedReader struct {
	f     vfs.File
	limit int64 // reads end here
	buf   []byte
	start int64 // file offset of buf[0]
}

const windowSize = 64 << 10

// at returns n bytes at off, valid until the next call. They must end before the limit.
func (w *bufferedReader) at(off int64, n int) ([]byte, error) {
	if off < 0 || off+int64(n) > w.limit {
		// Called only on failure, so that the hot path allocates no arguments.
		invariant.Assert(false, "read of %d bytes at %d beyond %d", n, off, w.limit)
	}
	if off >= w.start && off+int64(n) <= w.start+int64(len(w.buf)) {
		return w.buf[off-w.start:][:n], nil
	}
	want := int(min(int64(max(n, windowSize)), w.limit-off))
	if cap(w.buf) < want {
		w.buf = make([]byte, want)
	}
	w.buf, w.start = w.buf[:want], off
	got, err := w.f.ReadAt(w.buf, off)
	if got < want {
		w.buf = w.buf[:0]
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, err
	}
	return w.buf[:n], nil
}

// cursor iterates over frames that have already been checked.
type cursor struct {
	w       bufferedReader
	blocks  decompressor
	recs    []record.Record // for walk
	segment header
	at      int64 // the offset of the frame that cursor.next returned last
	off     int64 // offset of the following frame
}

// next returns the records of the next frame, valid until the next call, and their number. It
// returns nil at the end.
func (c *cursor) next() (records []byte, count uint32, err error) {
	for c.off < c.w.limit {
		c.at = c.off
		if c.w.limit-c.at < frameHeader {
			return nil, 0, errFrame
		}
		b, err := c.w.at(c.at, frameHeader)
		if err != nil {
			return nil, 0, err
		}
		h, ok := getFrame(b, c.at, c.segment)
		if !ok || h.length > c.w.limit-c.at-frameHeader {
			return nil, 0, errFrame
		}
		c.off = c.at + frameHeader + h.length
		if h.isSeal() {
			continue
		}
		records, err = c.w.at(c.at+frameHeader, int(h.length))
		if err == nil && h.packed {
			records, err = c.blocks.decompress(records)
		}
		return records, h.count, err
	}
	return nil, 0, nil
}
