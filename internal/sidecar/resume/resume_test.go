package resume

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEarlierServersPromiseNoHeartbeats(t *testing.T) {
	place := Checkpoint{Position: 2, Attached: 1}
	current := Terms{Checkpoint: place, Heartbeats: true}
	for want, encoded := range map[Terms][]byte{
		{Checkpoint: place}: place.Append(nil),
		current:             current.Append(nil),
	} {
		got, found := DecodeTerms(encoded)
		require.True(t, found)
		require.Equal(t, want, got)
	}
}
