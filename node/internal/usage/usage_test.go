package usage

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyTLSBuffersBeyondTheFreeMemoryCount(t *testing.T) {
	var all TLSBuffers
	var plain, encrypted TLSShare
	encrypted.Set(&all, TLSIdleBytes)
	plain.GrowForLongRecord(&all, 10_000)
	encrypted.GrowForLongRecord(&all, 10_000)
	const buffers = TLSIdleBytes + TLSRecordBytes
	parts := [Parts]Usage{{Bytes: 700}, {Bytes: 300}}
	for memory, want := range map[int64]int64{0: 0, 1 << 20: 0, 1100: buffers - 100, 500: buffers} {
		require.Equal(t, want, all.ExcessBytes(memory, parts), "with a memory of %d", memory)
	}
	encrypted.Set(&all, 0)
	require.False(t, all.InUse())
}

func TestTheHighestReconnectIsDueFirst(t *testing.T) {
	var all MaxReconnectThresholds
	all.Add(ReconnectThreshold{Watches: 100})
	all.Add(ReconnectThreshold{Watches: 50})
	highest := all.Take()
	require.False(t, highest.IsDue(&[Parts]Usage{Watches: {Bytes: 100}}, 0))
	require.True(t, highest.IsDue(&[Parts]Usage{Watches: {Bytes: 99}}, 0))
	require.Zero(t, all.Take())
}
