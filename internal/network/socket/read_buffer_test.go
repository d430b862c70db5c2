package socket

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScarceSpaceIsBorrowedOnlyWhileFullAndUpToALimit(t *testing.T) {
	buffers := make([]ReadBuffer, burstsMax+1)
	for i := range buffers {
		defer buffers[i].Release()
		require.Len(t, buffers[i].Next(idleBufferBytes-1), idleBufferBytes)
	}
	for i := range burstsMax {
		require.Len(t, buffers[i].Next(idleBufferBytes), burstBytes)
	}
	last := &buffers[burstsMax]
	require.Len(t, last.Next(idleBufferBytes), idleBufferBytes)
	require.Len(t, buffers[0].Next(burstBytes), burstBytes)
	require.Len(t, buffers[0].Next(burstBytes-1), idleBufferBytes)
	require.Len(t, last.Next(idleBufferBytes), burstBytes)
}

func TestReadBufferKeepsPlentifulSpaceUntilAShortRead(t *testing.T) {
	var b ReadBuffer
	defer b.Release()
	require.Len(t, b.Next(idleBufferBytes), burstBytes)
	require.Len(t, b.Next(200_000), burstBytes)
	require.Len(t, b.Next(100), idleBufferBytes)
}
