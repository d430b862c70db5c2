package recipes_test

import (
	"context"
	"fmt"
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

// dialObserved opens a session that calls a function after each of its requests.
func (w *fixture) dialObserved(observe func(client.RequestInfo)) *client.Client {
	w.Helper()
	c, err := client.Dial(w.Context(), client.Options{
		Servers:   []string{"a:1"},
		Dialer:    w.server.Dial,
		OnRequest: func(_ context.Context, r client.RequestInfo) { observe(r) },
	})
	require.NoError(w, err)
	return c
}

func numbered(n int) (entries []string) {
	for i := range n {
		entries = append(entries, fmt.Sprint(i))
	}
	return entries
}

// startWorkers starts workers with jobs of 10 ms, whose requests each take the given time. The result stops them, and returns
// how many entries they have done.
func (w *fixture) startWorkers(n int, roundTrip time.Duration) (stop func() int) {
	ctx, cancel := context.WithCancel(w.Context())
	var done atomic.Int32
	var workers sync.WaitGroup
	for range n {
		c := w.dialObserved(func(client.RequestInfo) { time.Sleep(roundTrip) })
		workers.Go(func() {
			defer w.close(c)
			for q := recipes.NewLockingQueue(c, "/jobs"); ; {
				claim, err := q.Take(ctx)
				if err != nil {
					assert.ErrorIs(w, err, context.Canceled)
					return
				}
				time.Sleep(10 * time.Millisecond)
				assert.NoError(w, claim.Ack(w.Context()))
				done.Add(1)
			}
		})
	}
	return func() int {
		cancel()
		workers.Wait()
		return int(done.Load())
	}
}

func (w *fixture) countWrites() *atomic.Int32 {
	var writes atomic.Int32
	w.server.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op == wire.OpMulti || r.Op == wire.OpDelete {
			writes.Add(1)
		}
		return clienttest.Answer
	})
	return &writes
}

func TestBusyWorkersSpreadOut(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		newJobs(w.T, c, numbered(2000)...)
		writes := w.countWrites()
		stop := w.startWorkers(50, time.Millisecond)
		time.Sleep(500 * time.Millisecond)
		done := stop()
		require.Greater(w, done, 500)
		assert.LessOrEqual(w, int(writes.Load()), 8*done)
	})
}

// TestWorkersDoNotPauseBetweenPriorities has too few entries in each priority to spread out over. The workers can then
// claim one entry in a round trip.
func TestWorkersDoNotPauseBetweenPriorities(t *testing.T) {
	for _, perPriority := range []int{1, 2, 4} {
		withFixture(t, func(w *fixture) {
			const roundTrips = 200
			c := w.dial()
			defer w.close(c)
			q := newJobs(w.T, c)
			for i := range 2 * roundTrips {
				require.NoError(w, q.Put(w.Context(), nil, i/perPriority))
			}
			stop := w.startWorkers(40, time.Millisecond)
			time.Sleep(roundTrips * time.Millisecond)
			assert.Greater(w, stop(), roundTrips*3/4, "with %d entries in each priority", perPriority)
		})
	}
}

// TestIdleWorkersDoNotWaitForBusyOnes gives each worker a job that does not end.
func TestIdleWorkersDoNotWaitForBusyOnes(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const workers = 20
		c := w.dial()
		defer w.close(c)
		var running sync.WaitGroup
		for range workers {
			session := w.dialObserved(func(client.RequestInfo) { time.Sleep(time.Millisecond) })
			defer w.close(session)
			running.Go(func() {
				_, err := recipes.NewLockingQueue(session, "/jobs").Take(w.Context())
				assert.NoError(w, err)
			})
		}
		for i, data := range numbered(workers) {
			time.Sleep(100 * time.Millisecond)
			newJobs(w.T, c, data)
			time.Sleep(8 * time.Millisecond)
			assert.Len(w, w.names(c, "/jobs/taken"), i+1)
		}
		running.Wait()
	})
}

// TestIdleWorkersReplaceOnesThatLeave has workers that end after one job.
func TestIdleWorkersReplaceOnesThatLeave(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const workers = 10
		c := w.dial()
		defer w.close(c)
		var running sync.WaitGroup
		for range workers {
			session := w.dialObserved(func(client.RequestInfo) { time.Sleep(time.Millisecond) })
			running.Go(func() {
				defer w.close(session)
				if claim, err := recipes.NewLockingQueue(session, "/jobs").Take(w.timeout(time.Minute)); assert.NoError(w, err) {
					assert.NoError(w, claim.Ack(w.Context()))
				}
			})
		}
		for _, data := range numbered(workers) {
			time.Sleep(100 * time.Millisecond)
			newJobs(w.T, c, data)
			time.Sleep(40 * time.Millisecond)
			assert.Empty(w, w.names(c, "/jobs/entries"))
		}
		running.Wait()
	})
}

func TestDistantWorkersGetEntries(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		newJobs(w.T, c, numbered(1500)...)
		stopNear, stopDistant := w.startWorkers(4, time.Millisecond), w.startWorkers(4, 20*time.Millisecond)
		time.Sleep(4 * time.Second)
		assert.Greater(w, stopDistant(), 16)
		stopNear()
		assert.NotEmpty(w, w.names(c, "/jobs/entries"), "the backlog has lasted")
	})
}

func TestIdleWorkersDoNotAllClaim(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const entries = 100
		c := w.dial()
		defer w.close(c)
		stop := w.startWorkers(30, time.Millisecond)
		writes := w.countWrites()
		for _, data := range numbered(entries) {
			newJobs(w.T, c, data)
			time.Sleep(100 * time.Millisecond)
		}
		time.Sleep(time.Second)
		require.Equal(w, entries, stop())
		assert.LessOrEqual(w, int(writes.Load()), 8*entries, "Put needs two, and Take with Ack three")
	})
}

func TestALoneWorkerNeverPauses(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		began := time.Now() // in fake time, which passes only while all goroutines wait for it
		var worker sync.WaitGroup
		worker.Go(func() {
			for _, data := range numbered(20) {
				if claim, err := newJobs(w.T, c).Take(w.Context()); assert.NoError(w, err) {
					assert.Equal(w, data, string(claim.Data))
					assert.NoError(w, claim.Ack(w.Context()))
				}
			}
		})
		synctest.Wait()
		newJobs(w.T, c, numbered(20)...)
		worker.Wait()
		assert.Zero(w, time.Since(began))
	})
}

// TestALostClaimKeepsThePriorities lets a rival claim the first entry just after the worker has listed it.
func TestALostClaimKeepsThePriorities(t *testing.T) {
	withFixture(t, func(w *fixture) {
		rival := w.dial()
		defer w.close(rival)
		rivals := newJobs(w.T, rival, numbered(100)...)
		var rivalIsFaster atomic.Bool
		var listings atomic.Int32
		c := w.dialObserved(func(r client.RequestInfo) {
			if r.Path == "/jobs/taken" {
				listings.Add(1)
			}
			if r.Path == "/jobs/entries" && rivalIsFaster.Swap(false) {
				takeJob(w.T, rivals, "urgent")
			}
		})
		defer w.close(c)
		q := newJobs(w.T, c)
		for i := range 50 { // in the end, there are more claims than Queue lists at a time
			require.NoError(w, rivals.Put(w.Context(), []byte("urgent"), 1))
			require.NoError(w, rivals.Put(w.Context(), []byte("urgent"), 1))
			rivalIsFaster.Store(true)
			takeJob(w.T, q, "urgent")

			listings.Store(0)
			takeJob(w.T, q, fmt.Sprint(i)) // the next call begins with the first entry again
			require.EqualValues(w, 1, listings.Load())
		}
	})
}
