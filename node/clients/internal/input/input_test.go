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
		n := copy(in.Space(true), frame[received:min(len(frame), received+1000)])
		in.Received(n, nil)
		received += n
		payload, ok := in.Frame(length)
		require.True(t, ok && in.IsLong())
		require.Equal(t, received == len(frame), payload != nil)
		require.LessOrEqual(t, in.Size(), max(PooledBytes, growthMax*received))
	}
	_, ok := in.Frame(length - 1)
	require.False(t, ok)
	in.Skip(in.Need())
	in.Space(false)
	in.Received(0, nil)
	require.Zero(t, in.Size(), "an idle connection holds no memory")
}

func TestASilentFrameBlocksOnlyWhileOthersWait(t *testing.T) {
	b := NewBudgets(1000).Admitted
	var silent, next LongFrame
	silent.Begin(b, 900, func() {})
	silent.AwaitClient(time.Second)
	require.Zero(t, silent.Blocks(time.Second))
	next.Begin(b, 900, func() {})
	require.Zero(t, silent.Blocks(time.Second-1))
	require.Equal(t, 900, silent.Blocks(time.Second))
	silent.End()
	require.True(t, next.Granted())
}
