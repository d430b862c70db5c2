package zookeeper

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrSnapshot is wrapped by errors about malformed snapshots.
var ErrSnapshot = errors.New("malformed snapshot")

const (
	bufferBytesMax = 1 << 30 // longer buffers are a sign of damage
	readChunkBytes = 1 << 16 // limits what is allocated before the bytes have been read
)

// ReadTree passes the sessions and znodes of a snapshot to a Receiver. It stops after the path "/", which marks the end
// of the tree.
func ReadTree(r io.Reader, to Receiver) error {
	in := decoder{r: r}
	looksLikeTTL := make(map[uint64]bool) // sessions of server 255, whose ids can look like a time to live
	for range in.count() {
		s := wire.MirrorSession{ID: uint64(in.long()), TimeoutMs: in.int()}
		if s.Password = SessionPassword(s.ID); in.err == nil {
			in.err = to.Session(&s)
		}
		if kind, _ := nodeKind(s.ID); kind == wire.NodeTTL {
			looksLikeTTL[s.ID] = true
		}
		if in.err != nil {
			return in.err
		}
	}
	acls := in.acls()
	for nodes := 0; ; nodes++ {
		in.buf = in.buf[:0]
		path := in.buffer()
		if in.err == nil && string(path) == "/" {
			return nil
		}
		node := wire.MirrorNode{Path: path}
		node.Data = in.buffer()
		node.ACL, node.ACLLost = acls.list(in.long())
		if stat := in.bytes(statBytes); in.err == nil && !DecodeStat(&node, stat) {
			in.fail()
		}
		if node.Kind == wire.NodeTTL && looksLikeTTL[ownerExtended|node.Owner] {
			node.Kind, node.Owner = wire.NodeEphemeral, ownerExtended|node.Owner
		}
		if len(path) == 0 {
			node.Path = []byte("/")
		}
		if in.err == nil {
			in.err = to.Node(&node)
		}
		if in.err != nil {
			return fmt.Errorf("after %d znodes: %w", nodes, in.err)
		}
	}
}

// statBytes is the length of a znode's stat in a snapshot.
const statBytes = 60

// aclOpen is the number of the ACL that allows everything.
const aclOpen = -1

type aclLists map[int64]wire.ACLs

// list returns an ACL by its number. The ACL may be missing (lost) if ACLs changed while the snapshot was written; see
// LostACLs.
func (a aclLists) list(number int64) (list wire.ACLs, lost bool) {
	if number == aclOpen {
		return wire.NewACLs(wire.WorldAnyone(wire.PermAll)), false
	}
	if list, ok := a[number]; ok {
		return list, false
	}
	return PlaceholderACL(), true
}

// decoder reads jute from a stream. After an error every further read returns zero.
type decoder struct {
	r            io.Reader
	peerBytesMax int32 // the longest buffer accepted from another server; 0 when reading a snapshot
	err          error
	buf          []byte // everything read since the caller last emptied it; results alias it
}

func (d *decoder) fail() {
	if d.peerBytesMax > 0 {
		d.err = cmp.Or(d.err, ErrPacket)
	}
	d.err = cmp.Or(d.err, ErrSnapshot)
}

func (d *decoder) bytes(n int) []byte {
	start := len(d.buf)
	for n > 0 && d.err == nil {
		step, at := min(n, readChunkBytes), len(d.buf)
		d.buf = slices.Grow(d.buf, step)[:at+step]
		if _, err := io.ReadFull(d.r, d.buf[at:]); err != nil {
			if d.err = err; d.peerBytesMax == 0 {
				d.err = fmt.Errorf("%w: the end is missing: %w", ErrSnapshot, err)
			}
			return nil
		}
		n -= step
	}
	return d.buf[start:len(d.buf):len(d.buf)]
}

func (d *decoder) int() int32 {
	if b := d.bytes(4); d.err == nil {
		return int32(binary.BigEndian.Uint32(b))
	}
	return 0
}

func (d *decoder) long() int64 {
	if b := d.bytes(8); d.err == nil {
		return int64(binary.BigEndian.Uint64(b))
	}
	return 0
}

// count reads the length of a list. The result is never negative.
func (d *decoder) count() int32 {
	n := d.int()
	if n < -1 {
		d.fail()
	}
	if d.err != nil {
		return 0
	}
	return max(n, 0)
}

// buffer reads a buffer. It returns nil for null.
func (d *decoder) buffer() []byte {
	n := d.int()
	if n < -1 || n > cmp.Or(d.peerBytesMax, bufferBytesMax) {
		d.fail()
	}
	if n < 0 || d.err != nil {
		return nil
	}
	return d.bytes(int(n))
}

func (d *decoder) acls() aclLists {
	lists := make(aclLists)
	for range d.count() {
		number, n := d.long(), d.count()
		raw := wire.AppendInt(nil, n)
		for ; n > 0 && d.err == nil; n-- {
			raw = wire.AppendInt(raw, d.int())
			raw = wire.AppendBuffer(raw, d.buffer())
			raw = wire.AppendBuffer(raw, d.buffer())
		}
		if d.err != nil {
			return nil
		}
		r := wire.NewReader(raw)
		lists[number] = r.ACLs()
	}
	return lists
}
