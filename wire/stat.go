package wire

import (
	"encoding/binary"
	"slices"
)

// StatBytes is the size of an encoded Stat.
const StatBytes = 68

// Stat is a znode's metadata, as clients see it.
type Stat struct {
	Czxid, Mzxid                int64
	Ctime, Mtime                int64
	Version, Cversion, Aversion int32
	EphemeralOwner              int64
	DataLength, NumChildren     int32
	Pzxid                       int64
}

// Append appends s.
func (s *Stat) Append(dst []byte) []byte {
	start := len(dst)
	dst = slices.Grow(dst, StatBytes)[:start+StatBytes]
	b := (*[StatBytes]byte)(dst[start:])
	binary.BigEndian.PutUint64(b[0:], uint64(s.Czxid))
	binary.BigEndian.PutUint64(b[8:], uint64(s.Mzxid))
	binary.BigEndian.PutUint64(b[16:], uint64(s.Ctime))
	binary.BigEndian.PutUint64(b[24:], uint64(s.Mtime))
	binary.BigEndian.PutUint32(b[32:], uint32(s.Version))
	binary.BigEndian.PutUint32(b[36:], uint32(s.Cversion))
	binary.BigEndian.PutUint32(b[40:], uint32(s.Aversion))
	binary.BigEndian.PutUint64(b[44:], uint64(s.EphemeralOwner))
	binary.BigEndian.PutUint32(b[52:], uint32(s.DataLength))
	binary.BigEndian.PutUint32(b[56:], uint32(s.NumChildren))
	binary.BigEndian.PutUint64(b[60:], uint64(s.Pzxid))
	return dst
}

// Decode reads s.
func (s *Stat) Decode(r *Reader) {
	s.Czxid, s.Mzxid, s.Ctime, s.Mtime = r.Long(), r.Long(), r.Long(), r.Long()
	s.Version, s.Cversion, s.Aversion = r.Int(), r.Int(), r.Int()
	s.EphemeralOwner = r.Long()
	s.DataLength, s.NumChildren = r.Int(), r.Int()
	s.Pzxid = r.Long()
}
