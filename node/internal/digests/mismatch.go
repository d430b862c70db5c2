package digests

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Mismatch is the result of a round in which the digests differ. It does not change once it is made.
type Mismatch struct {
	At zxid.Zxid
	// Majority lists the servers that have the same digest as more than half of all voters. It is empty if no digest
	// has such a majority.
	Majority []zxid.ServerID
	// Suspects are the other servers that have answered.
	Suspects []zxid.ServerID
}

// HasSameServers reports whether another round has found the same suspects and the same majority. The argument may be nil.
func (m *Mismatch) HasSameServers(other *Mismatch) bool {
	return other != nil && slices.Equal(m.Suspects, other.Suspects) && slices.Equal(m.Majority, other.Majority)
}

// String returns the evidence, for operators.
func (m *Mismatch) String() string {
	if len(m.Majority) == 0 {
		return fmt.Sprintf("the trees of %s are not all equal at %s, and none has a majority; keep the data of all", formatServerList(m.Suspects), m.At)
	}
	verb := "differs"
	if len(m.Suspects) > 1 {
		verb = "differ"
	}
	return fmt.Sprintf("%s %s from the majority (%s) in the digest of the tree at %s", formatServerList(m.Suspects), verb, formatServerList(m.Majority), m.At)
}

func formatServerList(servers []zxid.ServerID) string {
	var numbers []string
	for _, id := range servers {
		numbers = append(numbers, fmt.Sprint(id))
	}
	if len(numbers) == 1 {
		return "server " + numbers[0]
	}
	return "servers " + strings.Join(numbers, ", ")
}

// AppendEncoded appends Majority and Suspects, each as a count and the servers' numbers. All are little-endian u32.
func (m *Mismatch) AppendEncoded(dst []byte) []byte {
	for _, servers := range [][]zxid.ServerID{m.Majority, m.Suspects} {
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(servers)))
		for _, id := range servers {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(id))
		}
	}
	return dst
}

// serversMax limits a decoded list. No leader has that many followers.
const serversMax = 4096

// DecodeMismatch reads what AppendEncoded wrote, and ignores further bytes. It returns nil if b is malformed.
func DecodeMismatch(at zxid.Zxid, b []byte) *Mismatch {
	m := &Mismatch{At: at}
	for _, servers := range []*[]zxid.ServerID{&m.Majority, &m.Suspects} {
		if len(b) < 4 {
			return nil
		}
		count := binary.LittleEndian.Uint32(b)
		b = b[4:]
		if count > serversMax || int(count) > len(b)/4 {
			return nil
		}
		for range count {
			*servers = append(*servers, zxid.ServerID(binary.LittleEndian.Uint32(b)))
			b = b[4:]
		}
	}
	return m
}
