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
	// pieceTime is how long a piece should take. The connection's other requests wait behind it.
	pieceTime = time.Second
	// pieceGrowthMax keeps one quick reply from being taken for the speed of a link that allows short bursts.
	pieceGrowthMax = 4
)

// pieceSize chooses how much one connection asks for at a time. Each piece costs a round trip, so it grows to what the link carries
// in pieceTime. Its methods are safe for concurrent use.
type pieceSize struct {
	bytes atomic.Int32
	isOld atomic.Bool // the server has refused a large piece
}

func (p *pieceSize) next() int32 {
	bytes := max(p.bytes.Load(), pieceBytes)
	if p.isOld.Load() {
		return min(bytes, wire.CopyBytesMax)
	}
	return bytes
}

// observe takes note of a reply.
func (p *pieceSize) observe(asked int32, received int, took time.Duration) {
	carried := int64(received) * int64(pieceTime) / int64(max(took, time.Microsecond))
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
