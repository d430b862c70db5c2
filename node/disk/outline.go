package disk

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"iter"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// outline is what every later state of a tree must agree with, in much less memory than the tree.
type outline struct {
	zxid        zxid.Zxid
	stamps      []uint32         // their hashes, sorted; a collision can hide a difference, but not invent one
	aclVersions map[uint64]int32 // by the hash of the path, if the ACL has ever changed; such a change leaves no stamp
}

func newOutline(t *tree.Tree, z zxid.Zxid) *outline {
	o := &outline{
		zxid:        z,
		stamps:      make([]uint32, 0, stampsPerZnode*t.NodeCount()),
		aclVersions: make(map[uint64]int32),
	}
	for n := range stats(t) {
		for _, s := range n.stamps {
			o.stamps = append(o.stamps, s.hash(n.name))
		}
		if n.aclVersion > 0 {
			o.aclVersions[n.name] = n.aclVersion
		}
	}
	slices.Sort(o.stamps)
	return o
}

// canLeadTo reports whether later writes can have turned the outlined tree into another one.
func (o *outline) canLeadTo(later *tree.Tree) bool {
	for n := range stats(later) {
		if n.created > o.zxid {
			continue
		}
		if version, changed := o.aclVersions[n.name]; changed && n.aclVersion < version {
			return false
		}
		for _, s := range n.stamps {
			if _, found := slices.BinarySearch(o.stamps, s.hash(n.name)); !found && zxid.Zxid(s.zxid) <= o.zxid {
				return false
			}
		}
	}
	return true
}

// stamp is the trace that a write leaves in a znode's stat, until another write of its kind follows.
type stamp struct {
	kind   byte // the first letter of czxid, mzxid or pzxid
	zxid   int64
	timeMs int64 // 0 if the stat has none
}

const stampsPerZnode = 3

// stat is what an outline needs of a znode.
type stat struct {
	name       uint64 // the hash of the path
	created    zxid.Zxid
	aclVersion int32
	stamps     [stampsPerZnode]stamp
}

// stats yields all znodes but the server's own.
func stats(t *tree.Tree) iter.Seq[stat] {
	return func(yield func(stat) bool) {
		for n := range t.MirrorNodes {
			if string(n.Path) == "/zookeeper" || bytes.HasPrefix(n.Path, []byte("/zookeeper/")) {
				continue
			}
			s := stat{
				name:       hashPath(n.Path),
				created:    zxid.Zxid(n.Czxid),
				aclVersion: n.Aversion,
				stamps: [...]stamp{
					{'c', n.Czxid, n.Ctime},
					{'m', n.Mzxid, n.Mtime},
					{'p', n.Pzxid, 0},
				},
			}
			if !yield(s) {
				return
			}
		}
	}
}

// hash combines a stamp with the hash of its znode's path.
func (s stamp) hash(name uint64) uint32 {
	encoded := append(make([]byte, 0, 32), s.kind)
	encoded = binary.LittleEndian.AppendUint64(encoded, name)
	encoded = binary.AppendVarint(encoded, s.zxid)
	encoded = binary.AppendVarint(encoded, s.timeMs)
	h := fnv.New32a()
	_, _ = h.Write(encoded) // never fails
	return h.Sum32()
}

func hashPath(path []byte) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(path) // never fails
	return h.Sum64()
}
