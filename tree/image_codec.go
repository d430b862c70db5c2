package tree

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ErrCorrupt is wrapped by every error of Restore.
var ErrCorrupt = errors.New("corrupt tree image")

// An image is a stream of records: a kind byte, a 32-bit length and the payload, all little-endian.
// The header comes first and the end record last. In between are ACLs, sessions and nodes in any
// order, except that an ACL precedes the nodes that use it.
const (
	recordHeader  = 'H'
	recordACL     = 'A'
	recordSession = 'S'
	recordNode    = 'N'
	recordEnd     = 'E'

	recordPrefixBytes = 5
	headerBytes       = 1 + 8 + 8 + 8 + 4 + 8 + 1 + 1 + 8 // followed by Mirror.Forward
	sessionBytes      = 8 + 4 + 4 + 8 + 16
	nodeFixedBytes    = 7*8 + 2*4 + 4 + 1 + 1 + 4
	// recordBytesMax limits the size of a record. It is enough for a node whose path and data are each as long as a
	// whole request.
	recordBytesMax = 64 << 20
)

// imageHeader says what the rest of the stream must contain.
type imageHeader struct {
	lastApplied     zxid.Zxid
	nodes, sessions uint64
	acls            uint32
	digest          uint64
	mirror          Mirror
	format3         bool // stored as the version, so that earlier releases refuse the image
}

func beginRecord(dst []byte, kind byte) ([]byte, int) {
	return append(dst, kind, 0, 0, 0, 0), len(dst)
}

func endRecord(dst []byte, start int) []byte {
	binary.LittleEndian.PutUint32(dst[start+1:], uint32(len(dst)-start-recordPrefixBytes))
	return dst
}

func appendImageHeader(dst []byte, h imageHeader) []byte {
	dst, start := beginRecord(dst, recordHeader)
	if h.format3 {
		dst = append(dst, formats.NewestImageVersion)
	} else {
		dst = append(dst, formats.ImageVersion)
	}
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.lastApplied))
	dst = binary.LittleEndian.AppendUint64(dst, h.nodes)
	dst = binary.LittleEndian.AppendUint64(dst, h.sessions)
	dst = binary.LittleEndian.AppendUint32(dst, h.acls)
	dst = binary.LittleEndian.AppendUint64(dst, h.digest)
	dst = wire.AppendBool(append(dst, byte(h.mirror.phase)), h.mirror.Readable)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(h.mirror.zxid))
	return endRecord(append(dst, h.mirror.Forward...), start)
}

func appendImageACL(dst []byte, a *acl) []byte {
	dst, start := beginRecord(dst, recordACL)
	dst = binary.LittleEndian.AppendUint32(dst, a.id)
	return endRecord(append(dst, a.raw...), start)
}

func appendImageSession(dst []byte, s *Session) []byte {
	dst, start := beginRecord(dst, recordSession)
	dst = binary.LittleEndian.AppendUint64(dst, s.ID)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(s.TimeoutMs))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(s.Owner))
	dst = binary.LittleEndian.AppendUint64(dst, s.Nonce)
	return endRecord(append(dst, s.Password[:]...), start)
}

func appendImageNode(dst []byte, n *znode) []byte {
	dst, start := beginRecord(dst, recordNode)
	r := n.revision()
	for _, v := range [...]uint64{
		uint64(n.czxid), uint64(r.mzxid), uint64(n.pzxid()), uint64(n.ctime), uint64(r.mtime), uint64(n.created()),
		n.owner(),
	} {
		dst = binary.LittleEndian.AppendUint64(dst, v)
	}
	dst = binary.LittleEndian.AppendUint32(dst, uint32(r.version))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(n.aversion()))
	dst = binary.LittleEndian.AppendUint32(dst, n.acl)
	hasData := byte(1)
	if n.data() == nil {
		hasData = 0
	}
	dst = append(dst, byte(n.kind), hasData)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(n.pathLen()))
	return endRecord(append(n.appendPath(dst), n.data()...), start)
}

func appendImageEnd(dst []byte, nodes uint64) []byte {
	dst, start := beginRecord(dst, recordEnd)
	return endRecord(binary.LittleEndian.AppendUint64(dst, nodes), start)
}

// imagePath returns the path in a node's record that decodeImageNode has accepted.
func imagePath(b []byte) []byte {
	return b[nodeFixedBytes:][:binary.LittleEndian.Uint32(b[nodeFixedBytes-4:])]
}

// imageTextBytes estimates how many bytes a node's text will take in the memory of its block. It is right for nearly all nodes.
func imageTextBytes(b []byte) int {
	if len(b) < nodeFixedBytes {
		return 0
	}
	path := b[nodeFixedBytes:]
	path = path[:min(uint64(len(path)), uint64(binary.LittleEndian.Uint32(b[nodeFixedBytes-4:])))]
	size := len(b) - nodeFixedBytes - bytes.LastIndexByte(path, '/') - 1
	// The node's mzxid differs from its czxid, so its text also stores a revision.
	if !bytes.Equal(b[:8], b[8:16]) {
		size += revisionBytes
	}
	if size > sharedTextMax {
		return 0
	}
	return size
}

// decodeImageNode fills in an empty node, whose parent is not known yet.
func decodeImageNode(n *znode, b []byte) bool {
	if len(b) < nodeFixedBytes {
		return false
	}
	var v [7]uint64
	for i := range v {
		v[i] = binary.LittleEndian.Uint64(b[8*i:])
	}
	n.czxid, n.ctime = zxid.Zxid(v[0]), int64(v[3])
	b = b[7*8:]
	r := revision{zxid.Zxid(v[1]), int64(v[4]), int32(binary.LittleEndian.Uint32(b))}
	aversion := int32(binary.LittleEndian.Uint32(b[4:]))
	if zxid.Zxid(v[2]) != n.czxid || v[5] != 0 || v[6] != 0 || aversion != 0 {
		extra := n.ensureExtra()
		extra.pzxid, extra.created, extra.owner, extra.aversion = zxid.Zxid(v[2]), int64(v[5]), v[6], aversion
	}
	n.acl = binary.LittleEndian.Uint32(b[8:])
	hasData := b[13]
	n.kind = nodeKind(b[12])
	pathBytes, b := binary.LittleEndian.Uint32(b[14:]), b[18:]
	if uint64(pathBytes) > uint64(len(b)) || n.kind >= kindCount || hasData > 1 ||
		hasData == 0 && len(b) > int(pathBytes) {
		return false
	}
	path, name := b[:pathBytes], b[:pathBytes]
	if wire.CheckPath(path) != wire.OK {
		return false
	}
	if len(path) > 1 {
		name = path[bytes.LastIndexByte(path, '/')+1:]
	}
	var data []byte
	if hasData == 1 {
		data = b[pathBytes:]
	}
	setText(n, r, name, data)
	return true
}
