package recipes

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	_ "github.com/zabkeeper/zabkeeper/internal/testkit/seeded"
)

func TestPlansAreEvenAndMoveTheFewest(t *testing.T) {
	names := rapid.StringMatching(`[a-l]`)
	rapid.Check(t, func(t *rapid.T) {
		old := plan(rapid.SliceOfN(rapid.OneOf(names, rapid.Just("")), 1, 40).Draw(t, "old"))
		members := rapid.SliceOfNDistinct(names, 1, 10, rapid.ID).Draw(t, "members")
		next := old.balanced(members)

		share, larger := len(old)/len(members), len(old)%len(members)
		canStay, aboveShare, stayed, assigned := 0, 0, 0, 0
		for _, m := range members {
			count := func(p plan) int {
				return len(slices.DeleteFunc(slices.Clone(p), func(owner string) bool { return owner != m }))
			}
			require.Contains(t, []int{share, share + 1}, count(next))
			assigned += count(next)
			canStay += min(count(old), share)
			if count(old) > share {
				aboveShare++
			}
		}
		for partition := range old {
			if old[partition] == next[partition] {
				stayed++
			}
		}
		require.Len(t, next, assigned)
		require.Equal(t, canStay+min(aboveShare, larger), stayed)
		slices.Reverse(members)
		require.Equal(t, next, old.balanced(members))
		require.Equal(t, next, next.balanced(members))
	})
}
