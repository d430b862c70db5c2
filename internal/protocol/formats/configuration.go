package formats

import (
	"encoding/binary"
	"slices"
)

// A configuration begins with a format byte, which is 1 in both formats, the cluster's id, and the number
// of members. After a member's number (4 bytes) and role (1 byte), format 2 added weight and group. The
// incarnation and the length of the address follow.
const (
	configurationHeaderBytes = 1 + 16 + 2
	memberHeaderBytes        = 4 + 1
	voteBytes                = 2 + 2
	incarnationBytes         = 16
	// requestBytes is the length of an optional field after the members. The field is present if a client's request has
	// caused this configuration, or if the hash of a node table follows.
	requestBytes = 4 + 8
	// tableBytes is the length of the hash of a node table, which comes last. A stored configuration may lack it.
	tableBytes = 8
)

// Configuration converts an encoded configuration of an earlier version to the current format. It returns anything else unchanged.
func Configuration(b []byte) []byte {
	if _, ok := memberOffsets(b, voteBytes); ok {
		return b
	}
	starts, ok := memberOffsets(b, 0)
	if !ok {
		return b
	}
	current := slices.Clone(b)
	for _, at := range slices.Backward(starts) {
		current = slices.Insert(current, at+memberHeaderBytes, make([]byte, voteBytes)...)
	}
	return current
}

// memberOffsets returns the offset of each member, assuming that weight and group take voteSize bytes. ok is false if the
// length of the configuration does not fit that assumption.
func memberOffsets(b []byte, voteSize int) (starts []int, ok bool) {
	if len(b) < configurationHeaderBytes {
		return nil, false
	}
	offset := configurationHeaderBytes
	for range binary.LittleEndian.Uint16(b[configurationHeaderBytes-2:]) {
		addressOffset := offset + memberHeaderBytes + voteSize + incarnationBytes + 2
		if addressOffset > len(b) || b[offset+4] > 1 {
			return nil, false
		}
		starts = append(starts, offset)
		offset = addressOffset + int(binary.LittleEndian.Uint16(b[addressOffset-2:]))
	}
	return starts, offset == len(b) || offset+requestBytes == len(b) || voteSize > 0 && offset+requestBytes+tableBytes == len(b)
}
