package pipeline

import (
	"strings"
	"testing"
	"time"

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
		"w" + strings.Repeat("g", 60) + "w": 2,
		"w" + strings.Repeat("g", 70) + "w": 1,
	} {
		q := NewQueue()
		q.NoteReply(new(requests['g']), 100)
		for _, letter := range letters {
			q.Push(new(requests[letter]))
		}
		for r := q.NextWrite(); r != nil && q.MaySubmit(); r = q.NextWrite() {
			r.Submitted = true
		}
		require.Equal(t, want, q.Writes(), letters)
	}
}

func TestOnlyARecentValuePredictsTheLengthOfOthers(t *testing.T) {
	for name, test := range map[string]struct {
		earlier Request
		want    bool
	}{
		"a recent value": {Request{Op: wire.OpGetData, At: time.Minute}, true},
		"an old value":   {Request{Op: wire.OpGetData}, false},
		"a recent ping":  {Request{Op: wire.OpPing, At: time.Minute}, false},
	} {
		q := NewQueue()
		q.NoteReply(&test.earlier, 100)
		q.PushSubmitted(&Request{Kind: AfterCommit, Submitted: true, At: time.Minute})
		for range 45 {
			q.Push(&Request{Op: wire.OpGetData, At: time.Minute})
		}
		q.Push(&Request{Kind: AfterCommit, At: time.Minute})
		require.NotNil(t, q.NextWrite())
		require.Equal(t, test.want, q.MaySubmit(), name)
	}
}
