package tree

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
)

// A restore reads an image in pieces. The first piece is small, so that a short image needs little memory.
const (
	pieceBytes      = 1 << 20
	firstPieceBytes = 16 << 10
)

// piece is a piece of an image.
type piece struct {
	bytes         []byte   // whole records, and the beginning of the next one
	completeBytes int      // length of the whole records
	others        [][]byte // the records that are not nodes
	parts         []*part
}

// part contains the records of up to blockNodes nodes, and the nodes when they are decoded.
type part struct {
	records []byte
	nodes   *nodeBlock
	count   int
	digest  uint64
	valid   bool
}

// read reads the next piece of the image into p. The argument 'last' is the previous piece. A piece is longer than
// pieceBytes only if a single record needs that much.
func (p *piece) read(r io.Reader, last *piece) error {
	p.bytes, p.completeBytes = append(p.bytes[:0], last.bytes[last.completeBytes:]...), 0
	for size := max(firstPieceBytes, min(2*len(last.bytes), pieceBytes)); p.completeBytes == 0; size *= 2 {
		have := len(p.bytes)
		if size <= have {
			continue
		}
		p.bytes = slices.Grow(p.bytes, size-have)[:size]
		n, err := io.ReadFull(r, p.bytes[have:])
		p.bytes = p.bytes[:have+n]
		if cutErr := p.split(len(last.bytes) == 0, err != nil); cutErr != nil {
			return cutErr
		}
		if err != nil && p.completeBytes == 0 {
			return err
		}
	}
	return nil
}

// split finds the complete records in p.bytes, and groups the node records into parts of one block each. The arguments
// say whether this is the first piece of the image, and whether it is the last one. The image's first record is never
// treated as a node. Nodes that do not fill a block are left for the next piece, unless this is the last piece, or they
// are so large that they fill this piece by themselves.
func (p *piece) split(first, last bool) error {
	p.parts, p.others, p.completeBytes = nil, nil, 0
	begin, nodes, others := 0, 0, 0 // the unfinished part: its offset, its nodes, and len(p.others) before it
	for kind := byte(0); kind != recordEnd && len(p.bytes)-p.completeBytes >= recordPrefixBytes; {
		b := p.bytes[p.completeBytes:]
		n := binary.LittleEndian.Uint32(b[1:])
		if n > recordBytesMax {
			return fmt.Errorf("%w: %d bytes, at most %d", errRecordTooLong, n, recordBytesMax)
		}
		size := recordPrefixBytes + int(n)
		if size > len(b) {
			break
		}
		if kind = b[0]; kind == recordNode && (p.completeBytes > 0 || !first) {
			nodes++
		} else {
			p.others = append(p.others, b[:size])
		}
		last = last || kind == recordEnd
		if p.completeBytes += size; nodes == blockNodes {
			p.parts = append(p.parts, &part{records: p.bytes[begin:p.completeBytes]})
			begin, nodes, others = p.completeBytes, 0, len(p.others)
		}
	}
	switch {
	case nodes == 0:
	case last || len(p.parts) == 0 && len(p.bytes) >= pieceBytes:
		p.parts = append(p.parts, &part{records: p.bytes[begin:p.completeBytes]})
	default:
		p.completeBytes, p.others = begin, p.others[:others]
	}
	return nil
}

// decode decodes the part's nodes. If a node is malformed, or uses an ACL that has not been read from the image yet, it
// stops and leaves p.valid false.
func (p *part) decode(t *Tree, acls map[uint32]*acl) {
	p.nodes = new(nodeBlock)
	size := 0
	for b := range p.encoded {
		size += imageTextBytes(b)
	}
	p.nodes.allocateText(size)
	for b := range p.encoded {
		n := &p.nodes.nodes[p.count]
		n.id = nodeID(p.count + 1)
		if !decodeImageNode(n, b) || acls[n.acl] == nil {
			return
		}
		n.acl = acls[n.acl].id
		path := hashPath(imagePath(b))
		p.digest += t.statTermAt(n, &path, n.revision()) + dataTermAt(n, &path)
		p.count++
	}
	p.valid = true
}

// encoded yields the records of the nodes, without their prefixes.
func (p *part) encoded(yield func([]byte) bool) {
	for b := p.records; len(b) > 0; {
		size := recordPrefixBytes + int(binary.LittleEndian.Uint32(b[1:]))
		if b[0] == recordNode && !yield(b[recordPrefixBytes:size]) {
			return
		}
		b = b[size:]
	}
}
