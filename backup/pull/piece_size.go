package pull

import (
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/wire"
)

const (
	// pieceBytes is the size of the first piece. Even a slow link carries that within a session's timeout.
	pieceBytes = 512 << 10
	// pieceTime is how long a piece may take. The connection's other requests wait behind it.
	pieceTime = time.Second
	// pieceRoundTrips is how many round trips a piece should take. A larger one saves little time, and costs the server memory.
	pieceRoundTrips = 10
	// pieceGrowthMax keeps one quick reply from being taken for the speed of a link that allows short bursts.
	pieceGrowthMax = 4
)

// pieceSize chooses how much one connection asks for at a time. Each piece costs a round trip, so it grows to what the link carries
// in several of them. Its methods are safe for concurrent use.
type pieceSize struct {
	bytes     atomic.Int32
	roundTrip atomic.Int64 // the time of the quickest reply; 0 before the first
	isOld     atomic.Bool  // the server has refused a large piece
}

func (p *pieceSize) next() int32 {
	bytes := max(p.bytes.Load(), pieceBytes)
	if p.isOld.Load() {
		return min(bytes, wire.CopyBytesMax)
	}
	return bytes
}

// noteReply takes note of the time of any reply.
func (p *pieceSize) noteReply(took time.Duration) {
	if known := p.roundTrip.Load(); known == 0 || int64(took) < known {
		p.roundTrip.Store(int64(took))
	}
}

// observe takes note of a piece, after noteReply.
func (p *pieceSize) observe(asked int32, received int, took time.Duration) {
	carried := int64(received) * min(pieceRoundTrips*p.roundTrip.Load(), int64(pieceTime)) / int64(max(took, time.Microsecond))
	p.bytes.Store(int32(min(carried, pieceGrowthMax*int64(asked), wire.CopyLargeBytesMax)))
}

// bytesIn returns the size of a piece as a request counts it, which for the log is before its compression.
func bytesIn(part wire.CopyPart, data []byte) int {
	if part == wire.CopySnapshot {
		return len(data)
	}
	size, _ := s2.DecodedLen(data) // decode reports an error
	return size
}
