package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const sectorBytes = 512

// scanner reads a log from the beginning and decides whether its end is valid.
type scanner struct {
	clean bool // see Options.Clean

	last      zxid.Zxid
	chain     uint64
	spans     []record.Span
	recs      []record.Record // reused
	blocks    decompressor
	landmarks knownPositions
	committed zxid.Zxid

	count     uint32    // the number of records in the frame that is being read
	seals     int64     // the number of trailing seals (empty frames) that no later frame marks as durable
	maybeTorn bool      // the end of the newest segment was not known to be durable
	torn      *TornTail // the removed end of the newest segment
}

// scanEnd says where and why a segment's valid frames end.
type scanEnd struct {
	off    int64
	reason string
	length int64 // length of the records if the frame's header is valid, otherwise -1
}

func (sc *scanner) scanAll(l *Log) error {
	if len(l.segs) == 0 {
		return nil
	}
	sc.last, sc.chain = l.segs[0].base, l.segs[0].header.chain
	if sc.last != 0 {
		sc.spans = record.ExtendSpans(nil, sc.last)
	}
	for i, s := range l.segs {
		sc.landmarks.add(Position{s.base, s.header.chain})
		err := l.acquire(s)
		if err == nil {
			err = sc.scanSegment(s, l.segs[i+1:])
			l.release(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (sc *scanner) scanSegment(s *segment, later []*segment) error {
	size, err := s.f.Size()
	if err != nil {
		return err
	}
	w := &bufferedReader{f: s.f, limit: size}
	knownDurable, st, err := sc.scanFrames(s, w)
	if err != nil {
		return fmt.Errorf("read %s: %w", s.name, err)
	}
	if len(later) > 0 {
		if next := later[0]; next.base != sc.last || next.header.chain != sc.chain {
			return &CorruptError{s.name, st.off, sc.last, fmt.Sprintf(
				"%s; the next segment begins after %v", st.reason, next.base)}
		}
		return nil
	}
	if err := sc.classifyTail(s, w, st); err != nil {
		return err
	}
	s.end -= sc.seals * frameHeader // Repair writes these seals again, because they may be in the page cache only
	sc.maybeTorn = sc.torn != nil || s.end > max(knownDurable, segmentHeader)
	return nil
}

// scanFrames reads the valid frames of a segment in order. knownDurable is the highest offset that
// they report as durable.
func (sc *scanner) scanFrames(s *segment, w *bufferedReader) (knownDurable int64, st scanEnd, err error) {
	off := int64(segmentHeader)
	sc.seals = 0
	for {
		s.end, sc.count = off, 0
		if w.limit-off < frameHeader {
			return knownDurable, scanEnd{off, "the file ends", -1}, nil
		}
		b, err := w.at(off, frameHeader)
		if err != nil {
			return 0, scanEnd{}, err
		}
		h, ok := getFrame(b, off, s.header)
		if !ok {
			return knownDurable, scanEnd{off, "no valid frame header", -1}, nil
		}
		sc.count = h.count
		if h.length > w.limit-off-frameHeader {
			return knownDurable, scanEnd{off, "the frame is longer than the file", w.limit - off - frameHeader}, nil
		}
		body, err := w.at(off+frameHeader, int(h.length))
		if err != nil {
			return 0, scanEnd{}, err
		}
		if h.packed {
			if body, err = sc.blocks.decompress(body); err != nil {
				return knownDurable, scanEnd{off, err.Error(), h.length}, nil
			}
		}
		if err := sc.verifyFrameRecords(body, h.count); err != nil {
			return knownDurable, scanEnd{off, err.Error(), h.length}, nil
		}
		knownDurable = max(knownDurable, h.durable)
		if h.isSeal() {
			sc.seals = 1 + min(sc.seals, max(off-knownDurable, 0)/frameHeader)
		} else {
			sc.seals = 0
			s.indexFrame(indexEntry{sc.recs[0].Zxid, off}, int64(frameHeader+len(body)))
		}
		sc.committed = max(sc.committed, h.committed)
		off += frameHeader + h.length
	}
}

// verifyFrameRecords adds all records of one frame to the history, or none.
func (sc *scanner) verifyFrameRecords(body []byte, count uint32) error {
	recs, err := record.DecodeAll(body, sc.recs[:0])
	sc.recs = recs
	if err != nil {
		return err
	}
	if uint32(len(recs)) != count {
		return fmt.Errorf("%d records, want %d", len(recs), count)
	}
	last, chain := sc.last, sc.chain
	for _, r := range recs {
		if !r.Zxid.Follows(last) {
			return fmt.Errorf("record %v after %v", r.Zxid, last)
		}
		if chain = record.NextChain(chain, r.Zxid, r.Kind, r.Body()); chain != r.Chain {
			return fmt.Errorf("record %v has chain %016x, want %016x", r.Zxid, r.Chain, chain)
		}
		last = r.Zxid
	}
	for _, r := range recs {
		sc.spans = record.ExtendSpans(sc.spans, r.Zxid)
	}
	sc.landmarks.addEpochBoundaries(Position{sc.last, sc.chain}, recs)
	sc.last, sc.chain = last, chain
	return nil
}

// classifyTail decides how the newest segment ends: normally, with a torn tail, or with corruption
// (rule damage-is-not-a-torn-tail).
func (sc *scanner) classifyTail(s *segment, w *bufferedReader, st scanEnd) error {
	hasFrames, durable, err := findLaterFrames(w, st.off, s.header)
	if err != nil {
		return fmt.Errorf("read %s: %w", s.name, err)
	}
	if durable > st.off {
		return &CorruptError{s.name, st.off, sc.last, fmt.Sprintf(
			"%s, but a later frame says that %d bytes were durable", st.reason, durable)}
	}
	if hasFrames {
		sc.torn = &TornTail{File: s.name, Offset: st.off, After: sc.last, Reason: st.reason, Records: sc.count}
		if sc.torn.Doubtful, err = hasNoZeroSector(w, st); err != nil {
			return fmt.Errorf("read %s: %w", s.name, err)
		}
	}
	if sc.clean && (sc.seals == 0 || hasFrames) {
		return &CorruptError{s.name, st.off, sc.last, st.reason + ", although the shutdown was clean"}
	}
	return nil
}

// findLaterFrames looks for frames of the segment's generation at or after the given offset. It reports whether there are any,
// valid or not, and the highest offset that the valid frames report as durable.
func findLaterFrames(w *bufferedReader, off int64, s header) (hasFrames bool, durable int64, err error) {
	var needle [12]byte
	binary.LittleEndian.PutUint32(needle[:], frameMagic)
	binary.LittleEndian.PutUint64(needle[4:], s.generation)
	for off < w.limit {
		b, err := w.at(off, int(min(windowSize, w.limit-off)))
		if err != nil {
			return false, 0, err
		}
		i := findFrame(b, needle)
		if i < 0 {
			if off+int64(len(b)) == w.limit {
				break
			}
			off += int64(len(b)) - frameHeader
			continue
		}
		off += int64(i)
		hasFrames = true
		if w.limit-off >= frameHeader {
			if b, err = w.at(off, frameHeader); err != nil {
				return false, 0, err
			}
			if h, ok := getFrame(b, off, s); ok {
				durable = max(durable, h.durable)
			}
		}
		off++
	}
	return hasFrames, durable, nil
}

// findFrame finds a frame header by its magic and its generation, which are separated by the checksum.
func findFrame(b []byte, needle [12]byte) int {
	for at := 0; ; at++ {
		i := bytes.Index(b[at:], needle[:4])
		if i < 0 {
			return -1
		}
		at += i
		if len(b)-at >= 16 && bytes.Equal(b[at+8:at+16], needle[4:]) {
			return at
		}
	}
}

// hasNoZeroSector reports whether every sector of the frame at st seems to have been written.
func hasNoZeroSector(w *bufferedReader, st scanEnd) (bool, error) {
	if st.length < 0 {
		return false, nil
	}
	var zeros [sectorBytes]byte
	end := st.off + frameHeader + st.length
	for at := (st.off + sectorBytes - 1) / sectorBytes * sectorBytes; at < end; at += sectorBytes {
		n := int(min(sectorBytes, w.limit-at))
		b, err := w.at(at, n)
		if errors.Is(err, io.ErrUnexpectedEOF) || (err == nil && bytes.Equal(b, zeros[:n])) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
	}
	return true, nil
}
