package tree

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestUvarintAgreesWithTheLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		b := binary.AppendUvarint(nil, random.Uint64()>>random.IntN(64))
		b = binary.LittleEndian.AppendUint64(b, random.Uint64())
		if random.IntN(4) == 0 {
			b[random.IntN(len(b))] ^= 0x80
		}
		b = b[:random.IntN(len(b)+1)]
		want, wantBytes := binary.Uvarint(b)
		got, gotBytes := uvarint(b)
		require.Equal(t, want, got, "% x", b)
		require.Equal(t, wantBytes, gotBytes, "% x", b)
	}
}
