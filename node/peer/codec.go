package peer

import (
	"fmt"
	"math"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/protocol/leaderport"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Message kinds that the transport itself sends on leader_port. The handler never sees them.
const (
	snapshotBegin       zab.Kind = leaderport.SnapshotBegin       // Zxid, Seq: size
	snapshotChunk       zab.Kind = leaderport.SnapshotChunk       // Payload, Seq: offset
	snapshotEnd         zab.Kind = leaderport.SnapshotEnd         // Seq: CRC-32C of all bytes
	snapshotAcknowledge zab.Kind = leaderport.SnapshotAcknowledge // Seq: bytes written, Vote: the sink has finished
	snapshotOffer       zab.Kind = leaderport.SnapshotOffer       // Zxid, Seq: bytes that the receiver has from an earlier link
	snapshotResume      zab.Kind = leaderport.SnapshotResume      // in place of snapshotBegin, after an offer
)

// field identifies an element after the first six of a message.
type field uint8

const (
	fieldPrev field = iota
	fieldCommit
	fieldBase
	fieldAccepted
	fieldVote
	fieldBlank
	fieldSeq
	fieldTime
	fieldTable
	fieldConfigZxid
	fieldSpans
	fieldChain
	fieldFormat
)

// firstOptional is the first of the fields that a sender may leave out. The decoder requires all fields before
// it.
const firstOptional = fieldChain

// content says what the second element of a message holds.
type content uint8

const (
	noContent content = iota
	runs
	config
	payload
)

// layout is the wire format of one kind of message. message_bytes_test.go pins all layouts. To stay compatible with
// released servers, follow these rules.
//
// You may add an element at the end of a layout, if 0 is the right value for it when an older server leaves it out.
//
// Give the new element a new field constant, at the end of the list, even if another kind already sends the same value.
// The decoder requires every field before firstOptional, so if you reused one of them, it would refuse the messages of
// released servers.
//
// The last release sends one more flag at the end of UpToDate, so a new element must not take that position.
//
// Any other change needs a new protocolVersion.
type layout struct {
	known  bool // false for a kind that does not exist
	second content
	fields []field
}

var layouts = [zab.PassThrough]layout{
	zab.FollowerInfo:    {true, noContent, []field{fieldAccepted, fieldBlank, fieldTable, fieldConfigZxid, fieldFormat}},
	zab.AskInfo:         {true, noContent, nil},
	zab.NewEpoch:        {true, noContent, []field{fieldSeq}},
	zab.AckEpoch:        {true, config, []field{fieldVote, fieldBase, fieldConfigZxid, fieldSpans, fieldSeq}},
	zab.NackEpoch:       {true, noContent, []field{fieldAccepted}},
	zab.HistoryPull:     {true, noContent, []field{fieldBase, fieldSpans}},
	zab.Truncate:        {true, noContent, nil},
	zab.Proposal:        {true, runs, []field{fieldPrev, fieldCommit, fieldChain}},
	zab.Acknowledge:     {true, noContent, nil},
	zab.Commit:          {true, noContent, nil},
	zab.UpToDate:        {true, noContent, nil},
	zab.Ping:            {true, noContent, []field{fieldSeq, fieldTime, fieldCommit}},
	zab.Pong:            {true, noContent, []field{fieldSeq, fieldTime}},
	zab.ReadRequest:     {true, noContent, []field{fieldSeq}},
	zab.ReadGrant:       {true, noContent, []field{fieldSeq}},
	zab.Goodbye:         {true, noContent, nil},
	zab.HandOver:        {true, noContent, []field{fieldSeq}},
	snapshotBegin:       {true, noContent, []field{fieldSeq}},
	snapshotChunk:       {true, payload, []field{fieldSeq}},
	snapshotEnd:         {true, noContent, []field{fieldSeq}},
	snapshotAcknowledge: {true, noContent, []field{fieldSeq, fieldVote}},
	snapshotOffer:       {true, noContent, []field{fieldSeq}},
	snapshotResume:      {true, noContent, []field{fieldSeq}},
}

var passThrough = layout{true, payload, []field{fieldSeq}}

// headElements are [type, bytes, epoch, counter, originator, leader's epoch].
const headElements = 6

func layoutOf(k zab.Kind) layout {
	if k >= zab.PassThrough {
		return passThrough
	}
	return layouts[k]
}

// message encodes m, with the given server as its sender. It encodes only the fields that belong to m's kind.
func (e *encoder) message(from zxid.ServerID, m *zab.Message) {
	format := layoutOf(m.Kind)
	invariant.Assert(format.known, "a message of a kind without a layout")
	if m.Kind == zab.Proposal && m.Chain == 0 {
		format.fields = format.fields[:len(format.fields)-1] // only the first proposal of a synchronization has a chain hash
	}
	e.array(headElements + len(format.fields))
	e.uint(uint64(m.Kind))
	switch format.second {
	case noContent:
		e.writeNil()
	case runs:
		e.binHeader(recordBytes(m))
		for _, run := range m.Runs {
			e.raw(run)
		}
	case config:
		e.binHeader(len(m.Config))
		e.raw(m.Config)
	case payload:
		e.binHeader(len(m.Payload))
		e.raw(m.Payload)
	}
	at := wireZxid(m)
	e.uint(uint64(at.Epoch()))
	e.uint(uint64(at.Counter()))
	e.uint(uint64(from))
	e.uint(uint64(m.Epoch))
	for _, f := range format.fields {
		e.field(f, m)
	}
}

// wireZxid returns the zxid to send in the epoch and counter elements. For a proposal it is that of the first
// record, which helps people who read a capture.
func wireZxid(m *zab.Message) zxid.Zxid {
	switch {
	case m.Kind >= zab.PassThrough:
		return zxid.New(m.Epoch, 0)
	case m.Kind == zab.Proposal && len(m.Runs) > 0 && len(m.Runs[0]) >= record.HeaderSize:
		return record.View(m.Runs[0]).Zxid
	}
	return m.Zxid
}

func recordBytes(m *zab.Message) int {
	n := 0
	for _, run := range m.Runs {
		n += len(run)
	}
	return n
}

func (e *encoder) field(f field, m *zab.Message) {
	switch f {
	case fieldPrev:
		e.uint(uint64(m.Prev))
	case fieldCommit:
		e.uint(uint64(m.Commit))
	case fieldBase:
		e.uint(uint64(m.Base))
	case fieldAccepted:
		e.uint(uint64(m.Accepted))
	case fieldVote:
		e.flag(m.Vote)
	case fieldBlank:
		e.flag(m.Blank)
	case fieldChain:
		e.uint(m.Chain)
	case fieldFormat:
		e.uint(uint64(m.Format))
	case fieldSeq:
		e.uint(m.Seq)
	case fieldTime:
		e.uint(uint64(m.Time))
	case fieldTable:
		e.uint(m.Table)
	case fieldConfigZxid:
		e.uint(uint64(m.ConfigZxid))
	case fieldSpans:
		e.array(2 * len(m.Spans))
		for _, s := range m.Spans {
			e.uint(uint64(s.Epoch))
			e.uint(uint64(s.Last))
		}
	}
}

func (e *encoder) flag(b bool) {
	v := uint64(0)
	if b {
		v = 1
	}
	e.uint(v)
}

// forEachMessage decodes the payload of a frame that the given server has sent, and calls fn for each message in order. The
// fields Runs, Config and Payload of each message share their memory with the frame.
func (d *decoder) forEachMessage(from zxid.ServerID, fn func(*zab.Message) error) error {
	known := func(kind uint64) bool { return kind <= math.MaxUint8 && layoutOf(zab.Kind(kind)).known }
	return d.forEachKnownKind(known, func(kind uint64, elements int) error {
		m := &zab.Message{Kind: zab.Kind(kind)}
		d.message(from, m, elements)
		if d.err != nil {
			return d.err
		}
		return fn(m)
	})
}

// forEachKnownKind calls fn for every message in a frame. It reads the message's first element, which is the kind, and fn reads the
// others. It skips unknown kinds, which come from newer servers.
func (d *decoder) forEachKnownKind(known func(kind uint64) bool, fn func(kind uint64, elements int) error) error {
	for count := 1; d.remaining() > 0; count++ {
		if count > MessagesPerFrameMax {
			return fmt.Errorf("%w: more than %d messages in a frame", ErrTooLong, MessagesPerFrameMax)
		}
		n := d.array(1)
		kind := d.uint(math.MaxUint64)
		if d.err == nil && !known(kind) {
			d.skip(n - 1)
			continue
		}
		if err := fn(kind, n); err != nil {
			return err
		}
	}
	return d.err
}

// message decodes the rest of a message with n elements, after its type.
func (d *decoder) message(from zxid.ServerID, m *zab.Message, n int) {
	format := layoutOf(m.Kind)
	// Drop the optional fields at the end that the sender, an earlier release, has left out.
	for last, f := range slices.Backward(format.fields) {
		optional := f >= firstOptional
		sent := n > headElements+last
		if !optional || sent {
			break
		}
		format.fields = format.fields[:last]
	}
	if want := headElements + len(format.fields); d.err == nil && n < want {
		d.fail("%v of %d elements, want %d", m.Kind, n, want)
	}
	second := d.bin()
	if len(second) > 0 {
		switch format.second {
		case noContent:
			d.fail("%v with %d bytes, want none", m.Kind, len(second))
		case runs:
			m.Runs = [][]byte{second}
		case config:
			m.Config = second
		case payload:
			m.Payload = second
		}
	}
	if m.Kind < zab.PassThrough && m.Kind != zab.Proposal {
		m.Zxid = zxid.New(d.epoch(), uint32(d.uint(1<<32-1)))
	} else {
		d.skip(2) // the zxid is redundant here: other elements contain it
	}
	if got := d.uint(1<<32 - 1); d.err == nil && got != uint64(from) {
		d.fail("%v by originator %d, want %d", m.Kind, got, from)
	}
	m.Epoch = d.epoch()
	for _, f := range format.fields {
		d.field(f, m)
	}
	d.skip(n - headElements - len(format.fields))
}

func (d *decoder) field(f field, m *zab.Message) {
	switch f {
	case fieldPrev:
		m.Prev = d.zxid()
	case fieldCommit:
		m.Commit = d.zxid()
	case fieldBase:
		m.Base = d.zxid()
	case fieldAccepted:
		m.Accepted = d.epoch()
	case fieldVote:
		m.Vote = d.uint(1) == 1
	case fieldBlank:
		m.Blank = d.uint(1) == 1
	case fieldChain:
		m.Chain = d.uint(1<<64 - 1)
	case fieldFormat:
		m.Format = uint8(d.uint(math.MaxUint8))
	case fieldSeq:
		m.Seq = d.uint(1<<64 - 1)
	case fieldTime:
		m.Time = clock.Millis(d.uint(1<<64 - 1))
	case fieldTable:
		m.Table = d.uint(1<<64 - 1)
	case fieldConfigZxid:
		m.ConfigZxid = d.zxid()
	case fieldSpans:
		m.Spans = d.spans()
	}
}

func (d *decoder) epoch() zxid.Epoch { return zxid.Epoch(d.uint(uint64(zxid.EpochMax))) }

// zxid rejects numbers that would be negative as an int64.
func (d *decoder) zxid() zxid.Zxid { return zxid.Zxid(d.uint(1<<63 - 1)) }

// spans decodes a list of spans. It grows the result while decoding instead of allocating the announced length at once,
// because one byte on the wire can become several bytes in memory.
func (d *decoder) spans() []record.Span {
	n := d.array(0)
	if n%2 != 0 {
		d.fail("epoch vector of %d numbers, want pairs", n)
	}
	var s []record.Span
	for ; n > 0 && d.err == nil; n -= 2 {
		s = append(s, record.Span{Epoch: d.epoch(), Last: uint32(d.uint(1<<32 - 1))})
	}
	return s
}
