package zookeeper

import "github.com/zabkeeper/zabkeeper/wire"

// DecodeStat decodes a znode's stat from a snapshot into n. It returns false if b is too short.
func DecodeStat(n *wire.MirrorNode, b []byte) bool {
	r := wire.NewReader(b)
	n.Czxid, n.Mzxid, n.Ctime, n.Mtime = r.Long(), r.Long(), r.Long(), r.Long()
	n.Version, n.Created, n.Aversion = r.Int(), int64(r.Int()), r.Int()
	n.Kind, n.Owner = nodeKind(uint64(r.Long()))
	n.Pzxid = r.Long()
	return r.OK()
}

// AppendStat is the inverse of DecodeStat.
func AppendStat(dst []byte, n *wire.MirrorNode) []byte {
	for _, v := range [...]int64{n.Czxid, n.Mzxid, n.Ctime, n.Mtime} {
		dst = wire.AppendLong(dst, v)
	}
	dst = wire.AppendInt(wire.AppendInt(wire.AppendInt(dst, n.Version), int32(n.Created)), n.Aversion)
	owner := n.Owner
	switch n.Kind {
	case wire.NodeContainer:
		owner = ownerContainer
	case wire.NodeTTL:
		owner = ownerExtended | n.Owner&ownerTTL
	default: // the owner is the session, or 0
	}
	return wire.AppendLong(wire.AppendLong(dst, int64(owner)), n.Pzxid)
}

// ZooKeeper encodes a znode's kind in the field for the session of an ephemeral node.
const (
	ownerContainer = 1 << 63
	ownerExtended  = 0xff << 56   // two bytes with a type follow, 0 for a time to live
	ownerType      = 0xffff << 40 // the mask of that type
	ownerTTL       = 1<<40 - 1    // the mask of the time to live in ms
)

// nodeKind returns a znode's kind and its remaining owner field.
func nodeKind(owner uint64) (wire.NodeKind, uint64) {
	switch {
	case owner == 0:
		return wire.NodePersistent, 0
	case owner == ownerContainer:
		return wire.NodeContainer, 0
	case owner&ownerExtended == ownerExtended && owner&ownerType == 0:
		return wire.NodeTTL, owner & ownerTTL
	}
	return wire.NodeEphemeral, owner
}

// SessionPassword returns the password that ZooKeeper gives to a session. Its servers derive the password from the
// session's id with Java's random number generator, so that any of them can check it.
func SessionPassword(id uint64) (password [wire.PasswordBytes]byte) {
	const multiplier, increment, mask, secret = 0x5DEECE66D, 0xB, 1<<48 - 1, 0xB3415C00
	seed := (id ^ secret ^ multiplier) & mask
	for i := 0; i < len(password); i += 4 {
		seed = (seed*multiplier + increment) & mask
		for j, v := 0, uint32(seed>>16); j < 4; j, v = j+1, v>>8 {
			password[i+j] = byte(v)
		}
	}
	return password
}
