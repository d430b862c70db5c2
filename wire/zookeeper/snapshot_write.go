package zookeeper

import (
	"bufio"
	"bytes"
	"hash/crc32"
	"io"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Contents are the sessions and znodes of a snapshot. WriteTree iterates over them more than once.
type Contents struct {
	Zxid     int64
	Sessions func(yield func(*wire.MirrorSession) bool)
	Nodes    func(yield func(*wire.MirrorNode) bool) // parents first
}

// WriteTree writes a tree in the format that ReadTree reads, and returns ZooKeeper's digest of the tree.
func WriteTree(to io.Writer, c *Contents) (digest uint64, err error) {
	w := bufio.NewWriterSize(to, readChunkBytes)
	put := func(b []byte) { _, _ = w.Write(b) } // Flush returns the error
	var list []byte
	count := int32(0)
	for s := range c.Sessions {
		list = wire.AppendInt(wire.AppendLong(list, int64(s.ID)), s.TimeoutMs)
		count++
	}
	put(append(wire.AppendInt(nil, count), list...))

	// ACLs are numbered in the order in which znodes use them.
	numbers := make(map[string]int64)
	var lists []byte
	for n := range c.Nodes {
		if raw := string(n.ACL.Bytes()); numbers[raw] == 0 {
			numbers[raw] = int64(len(numbers)) + 1
			lists = append(wire.AppendLong(lists, numbers[raw]), raw...)
		}
	}
	put(append(wire.AppendInt(nil, int32(len(numbers))), lists...))
	var b []byte
	for n := range c.Nodes {
		var part uint64
		b, part = AppendNode(b[:0], n, numbers[string(n.ACL.Bytes())])
		digest += part
		put(b)
	}
	put(AppendEnd(nil))
	return digest, w.Flush()
}

// AppendNode appends a znode of a snapshot, and returns its part of ZooKeeper's digest. The argument 'acl' is the
// number of the znode's ACL in the table of ACLs, which comes earlier in the snapshot.
func AppendNode(dst []byte, n *wire.MirrorNode, acl int64) (_ []byte, digest uint64) {
	path := n.Path
	if string(path) == "/" {
		path = path[:0]
	}
	dst = wire.AppendLong(wire.AppendBuffer(wire.AppendBuffer(dst, path), n.Data), acl)
	stat := len(dst)
	dst = AppendStat(dst, n)
	return dst, digestOf(path, n.Data, dst[stat:])
}

// AppendEnd appends what follows the last znode.
func AppendEnd(dst []byte) []byte { return wire.AppendString(dst, "/") }

// digestOf returns a znode's part of ZooKeeper's tree digest. stat is the output of AppendStat; the digest
// needs its fields in another order.
func digestOf(path, data, stat []byte) (digest uint64) {
	if bytes.HasPrefix(path, []byte("/zookeeper/")) {
		return 0
	}
	sum := crc32.ChecksumIEEE(path)
	for _, part := range [...][]byte{data, stat[:16], stat[52:], stat[16:52]} {
		sum = crc32.Update(sum, crc32.IEEETable, part)
	}
	return uint64(sum)
}
