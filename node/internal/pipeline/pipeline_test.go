package pipeline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestQueueFreesItsMemoryAlthoughItIsNeverEmpty(t *testing.T) {
	q := NewQueue()
	q.Push(&Request{})
	for range 100_000 {
		q.Push(&Request{})
		q.NextWrite()
		q.Pop()
	}
	require.LessOrEqual(t, cap(q.items), 2000)
}

// Each letter is a request: w is a write, g reads a value, l a list, and y is a sync.
func TestWhenALaterWriteMayBeSubmitted(t *testing.T) {
	requests := map[rune]Request{'w': {Kind: AfterCommit}, 'g': {Op: wire.OpGetData}, 'l': {Op: wire.OpGetChildren}, 'y': {Kind: AfterReadIndex}}
	for letters, want := range map[string]int{
		"www":                               3,
		"wgwlllw":                           3,
		"gw":                                0,
		"wyw":                               1,
		"wlllllw":                           1,
		"w" + strings.Repeat("g", 65) + "w": 1,
	} {
		q := NewQueue()
		for _, letter := range letters {
			q.Push(new(requests[letter]))
		}
		for r := q.NextWrite(); r != nil && q.MaySubmit(); r = q.NextWrite() {
			r.Submitted = true
		}
		require.Equal(t, want, q.Writes(), letters)
	}
}
