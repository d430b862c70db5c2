package tree

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHashTwiceAgreesWithHashBytes(t *testing.T) {
	const path = "/brokers/topics/orders/partitions/17/state"
	for length := range len(path) {
		s := []byte(path[:length])
		a, b := hashTwice(seedPath, seedData, s)
		require.Equal(t, hashBytes(seedPath, s), a, "length %d", length)
		require.Equal(t, hashBytes(seedData, s), b, "length %d", length)
	}
}
