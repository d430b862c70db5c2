package pipeline

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestQueueFreesItsMemoryAlthoughItIsNeverEmpty(t *testing.T) {
	var q Queue
	q.Push(&Request{})
	for range 100_000 {
		q.Push(&Request{})
		q.AdvanceToUnsubmittedWrite()
		q.Pop()
	}
	require.LessOrEqual(t, cap(q.items), 2000)
}

// Each letter is a request: w is a write, l a short list, g reads 600 KB, y is a sync that waits, and Y one whose read index is reached.
func TestWhenALaterWriteMayBeSubmitted(t *testing.T) {
	const reached = 1
	requests := map[rune]Request{
		'w': {Kind: AfterCommit},
		'g': {Op: wire.OpGetData},
		'l': {Op: wire.OpGetChildren},
		'y': {Kind: AfterReadIndex, Op: wire.OpSync, Round: reached + 1},
		'Y': {Kind: AfterReadIndex, Op: wire.OpSync, Round: reached},
	}
	lengths := map[wire.OpCode]int{wire.OpGetData: 600_000, wire.OpGetChildren: 100, wire.OpSync: 20}
	for _, test := range []struct {
		letters         string
		writes, lookups int
	}{
		{"www", 3, 0},
		{"wlll", 1, 0},
		{"wgwlllllw", 3, 6},
		{"lw", 0, 0},
		{"wYwyw", 2, 2},
		{"wgwgggw", 2, 2},
		{strings.Repeat("wl", 2000), 1025, 1024},
	} {
		var q Queue
		for _, letter := range test.letters {
			q.Push(new(requests[letter]))
		}
		lookups := 0
		for r := q.AdvanceToUnsubmittedWrite(); r != nil; r = q.AdvanceToUnsubmittedWrite() {
			for ; q.NeedsReplyLength(); lookups++ {
				q.SetReplyLength(lengths[q.FirstWithUnknownReplyLength().Op])
			}
			if !q.MaySubmitNextWrite(reached) {
				break
			}
			r.Submitted = true
		}
		require.Equal(t, test.writes, q.WritesInFlight(), test.letters)
		require.Equal(t, test.lookups, lookups, test.letters)
	}
}
