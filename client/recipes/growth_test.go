package recipes_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func (w *fixture) countRequests() *atomic.Int64 {
	var requests atomic.Int64
	w.server.Decide(func(clienttest.Request) clienttest.Action {
		requests.Add(1)
		return clienttest.Answer
	})
	return &requests
}

// TestBarrierIsNotQuadratic: reading each other member would take 200 requests for each participant.
func TestBarrierIsNotQuadratic(t *testing.T) {
	const members = 200
	for _, oneByOne := range []bool{false, true} {
		withFixture(t, func(w *fixture) {
			c := w.dial()
			defer w.close(c)
			requests := w.countRequests()
			barriers := make([]*recipes.DoubleBarrier, members)
			var all sync.WaitGroup
			for i := range barriers {
				barriers[i] = recipes.NewDoubleBarrier(c, "/b", members, recipes.LockOptions{})
				all.Go(func() { assert.NoError(w, barriers[i].Enter(w.Context())) })
			}
			all.Wait()
			var left atomic.Int64
			for _, b := range barriers {
				require.Zero(w, left.Load(), "a participant has passed before all have left")
				all.Go(func() {
					assert.NoError(w, b.Leave(w.Context()))
					left.Add(1)
				})
				if oneByOne {
					synctest.Wait()
				}
			}
			all.Wait()
			require.Less(w, requests.Load(), int64(70*members), "one by one: %v", oneByOne)
		})
	}
}

func TestGroupReadsEachMemberOnce(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		want := map[string]string{}
		var last *recipes.Group
		for i := range 150 {
			last = recipes.NewGroup(c, "/g", fmt.Sprint("host", i))
			require.NoError(w, last.Join(w.Context()))
			want[last.ID()] = fmt.Sprint("host", i)
		}
		observer := recipes.NewGroup(c, "/g", "")
		list := func() map[string]string {
			members, err := observer.List(w.Context())
			require.NoError(w, err)
			got := map[string]string{}
			for _, m := range members {
				got[m.ID] = m.Identifier
			}
			return got
		}
		require.Equal(w, want, list())
		require.NoError(w, last.Leave(w.Context()))
		delete(want, last.ID())
		requests := w.countRequests()
		require.Equal(w, want, list())
		require.EqualValues(w, 1, requests.Load())
	})
}
