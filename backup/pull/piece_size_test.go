package pull

import (
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestPiecesFollowTheLink(t *testing.T) {
	var p pieceSize
	roundTrip := 100 * time.Millisecond
	settleAt := func(bytesPerSecond int) int32 {
		p.noteReply(roundTrip)
		for range 6 {
			asked := p.next()
			p.observe(asked, int(asked), roundTrip+time.Duration(asked)*time.Second/time.Duration(bytesPerSecond))
		}
		return p.next()
	}
	assert.EqualValues(t, pieceBytes, p.next())
	assert.EqualValues(t, wire.CopyLargeBytesMax, settleAt(100e6))
	assert.InEpsilon(t, 1.8e6, settleAt(2e6), 0.05)
	assert.EqualValues(t, pieceBytes, settleAt(32e3))

	p.isOld.Store(true)
	assert.EqualValues(t, wire.CopyBytesMax, settleAt(100e6))

	p.isOld.Store(false)
	roundTrip = time.Millisecond
	assert.InEpsilon(t, 0.9e6, settleAt(100e6), 0.05)
}

func TestCompressedLogCountsInFull(t *testing.T) {
	assert.Equal(t, pieceBytes, bytesIn(wire.CopyLog, s2.Encode(nil, make([]byte, pieceBytes))))
}
