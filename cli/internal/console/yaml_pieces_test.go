package console

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

func randomValue(random *rand.Rand, depth int) any {
	scalars := []any{nil, true, 1.5, "", "yes", "a: b", "two\n\nlines", "kept\n\n", " blank", "\u202e", strings.Repeat("long ", 900)}
	switch kind := random.IntN(3); {
	case depth == 0 || kind == 0:
		return scalars[random.IntN(len(scalars))]
	case kind == 1:
		list := []any{}
		for range random.IntN(6) {
			list = append(list, randomValue(random, depth-1))
		}
		return list
	}
	object := map[string]any{}
	for i := range random.IntN(6) {
		object[[]string{"key ", "", "<a>: "}[random.IntN(3)]+strconv.Itoa(i)] = randomValue(random, depth-1)
	}
	return object
}

// TestYAMLInPieces: a large value looks as if the encoder had got all of it.
func TestYAMLInPieces(t *testing.T) {
	longtests.SkipUnderRace(t)
	for seed := range uint64(200) {
		text, err := json.Marshal(randomValue(rand.New(rand.NewPCG(seed, 0)), 4))
		require.NoError(t, err)
		var whole, pieces bytes.Buffer
		require.NoError(t, writePiece(&whole, text, "", ""))
		require.NoError(t, writeYAML(&pieces, text, "", ""))
		require.Equal(t, whole.String(), pieces.String(), "seed %d", seed)
	}
}
