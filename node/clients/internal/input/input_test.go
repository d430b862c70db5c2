package input

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestBufferGrowsWithTheBytesThatArrive(t *testing.T) {
	const length = 1 << 20
	frame := wire.EndFrame(append(wire.BeginFrame(nil), make([]byte, length)...), 0)
	var in Buffer
	for received := 0; received < len(frame); {
		n := copy(in.PrepareReadSpace(true), frame[received:min(len(frame), received+1000)])
		in.Received(n, nil)
		received += n
		payload, ok := in.PeekFrame(length)
		require.True(t, ok && in.HasLongFrame())
		require.Equal(t, received == len(frame), payload != nil)
		require.LessOrEqual(t, in.Size(), max(PooledBytes, growthMax*received))
	}
	_, ok := in.PeekFrame(length - 1)
	require.False(t, ok)
	in.Skip(in.FrameLength())
	in.PrepareReadSpace(false)
	in.Received(0, nil)
	require.Zero(t, in.Size(), "an idle connection holds no memory")
}

func TestASilentFrameBlocksOnlyWhileOthersWait(t *testing.T) {
	b := NewBudgets(1000).Admitted
	var silent, next LongFrame
	silent.ClaimMemory(b, 900, func() {})
	silent.MarkWaitingForClient(time.Second)
	require.Zero(t, silent.StalledBytes(time.Second))
	next.ClaimMemory(b, 900, func() {})
	require.Zero(t, silent.StalledBytes(time.Second-1))
	require.Equal(t, 900, silent.StalledBytes(time.Second))
	silent.Release()
	require.True(t, next.MemoryGranted())
}
