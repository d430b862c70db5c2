package recipes_test

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestAParticipantHasTheNamesThatCuratorKnows(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		var o recipes.LockOptions
		for _, test := range []struct {
			acquire acquirer
			infixes []string
		}{
			{recipes.NewLock(c, "/l", o).Acquire, []string{"__lock__", "lock-"}},
			{recipes.NewRWLock(c, "/l", o).Write().Acquire, []string{"__lock__", "lock-", "__WRIT__"}},
			{recipes.NewRWLock(c, "/l", o).Read().Acquire, []string{"__rlock__", "__READ__"}},
			{recipes.NewElection(c, "/l", o).Campaign, []string{"__lock__", "lock-", "latch-"}},
		} {
			held, err := test.acquire(w.Context())
			require.NoError(w, err)
			var infixes []string
			for _, name := range w.names(c, "/l") {
				infixes = append(infixes, name[32:len(name)-10])
			}
			assert.ElementsMatch(w, test.infixes, infixes)
			// The others must go even if the first has been deleted.
			require.NoError(w, c.Delete(w.Context(), held.Path(), client.AnyVersion))
			require.NoError(w, held.Release(w.Context()))
			assert.Empty(w, w.names(c, "/l"))
		}
	})
}

func TestLocksRefuseASemaphoreOfCurator(t *testing.T) {
	for _, test := range []struct {
		znodes  []string
		refused bool
	}{
		{[]string{"leases", "locks"}, true},
		{[]string{"leases/_c_0a1b-lease-0000000000"}, true},
		{[]string{"leases/own"}, false},
		{[]string{"locks/own"}, false},
	} {
		withFixture(t, func(w *fixture) {
			c := w.dial()
			defer w.close(c)
			for _, znode := range test.znodes {
				require.NoError(w, c.EnsurePath(w.Context(), "/l/"+znode))
			}
			var o recipes.LockOptions
			for _, acquire := range []acquirer{
				recipes.NewLock(c, "/l", o).TryAcquire, recipes.NewRWLock(c, "/l", o).Read().Acquire, recipes.NewElection(c, "/l", o).Campaign,
			} {
				held, err := acquire(w.Context())
				if test.refused {
					require.ErrorContains(w, err, "semaphore of Curator")
				} else {
					require.NoError(w, err)
					require.NoError(w, held.Release(w.Context()))
				}
				assert.Len(w, w.names(c, "/l"), len(test.znodes))
			}
		})
	}
}

func TestAHandoverTakesFourRequests(t *testing.T) {
	const waiters = 100
	withFixture(t, func(w *fixture) {
		var clients []*client.Client
		require.NoError(w, w.dialInto(&clients).EnsurePath(w.Context(), "/lock"))
		next := make(chan *recipes.Held, 1)
		for range 1 + waiters {
			lock := recipes.NewRWLock(w.dialInto(&clients), "/lock", recipes.LockOptions{}).Write()
			go func() {
				held, err := lock.Acquire(context.Background())
				assert.NoError(w, err)
				next <- held
			}()
			synctest.Wait()
		}
		defer w.close(clients...)
		var mu sync.Mutex
		requests := map[wire.OpCode]int{}
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			mu.Lock()
			defer mu.Unlock()
			requests[r.Op]++
			return clienttest.Answer
		})
		for range waiters {
			require.NoError(w, (<-next).Release(w.Context()))
			synctest.Wait()
		}
		mu.Lock()
		got := maps.Clone(requests)
		mu.Unlock()
		// The release, the listing, the watch on the new holder's znode, and its confirmation.
		assert.Equal(w, map[wire.OpCode]int{wire.OpMulti: 2 * waiters, wire.OpGetChildren2: waiters, wire.OpGetData: waiters}, got)
		require.NoError(w, (<-next).Release(w.Context()))
	})
}

// Each listing has three names for each participant, so a hundred of them a second would slow the handovers.
func TestALongQueueCountsItsPositionsRarely(t *testing.T) {
	const waiters, seconds = 100, 60
	withFixture(t, func(w *fixture) {
		var clients []*client.Client
		ctx, cancel := context.WithCancel(w.Context())
		first, err := recipes.NewRWLock(w.dialInto(&clients), "/lock", recipes.LockOptions{}).Write().Acquire(ctx)
		require.NoError(w, err)
		var positions [waiters]atomic.Int64
		var all sync.WaitGroup
		for i := range waiters {
			o := recipes.LockOptions{Waiting: func(ahead int) { positions[i].Store(int64(ahead)) }}
			lock := recipes.NewRWLock(w.dialInto(&clients), "/lock", o).Write()
			all.Go(func() { _, _ = lock.Acquire(ctx) }) // all but the first are canceled
			synctest.Wait()
		}
		defer w.close(clients...)
		defer all.Wait()
		defer cancel()
		var listings atomic.Int64
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpGetChildren2 {
				listings.Add(1)
			}
			return clienttest.Answer
		})
		require.NoError(w, first.Release(ctx))
		time.Sleep(seconds * time.Second)
		assert.Less(w, listings.Load(), int64(20*seconds))
		for i := 1; i < waiters; i++ {
			assert.Equal(w, int64(i), positions[i].Load())
		}
	})
}

func TestHeldSemaphoreOfCuratorIsNotListedAsFree(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		require.NoError(w, c.EnsurePath(w.Context(), "/l/leases"))
		_, _, err := recipes.Participants(w.Context(), c, "/l")
		require.NoError(w, err)
		require.NoError(w, c.EnsurePath(w.Context(), "/l/leases/_c_0a1b-lease-0000000000"))
		for _, dir := range []string{"/l", "/l/leases"} {
			_, _, err = recipes.Participants(w.Context(), c, dir)
			require.ErrorContains(w, err, "/l is a semaphore of Curator")
		}
	})
}
