package recipes_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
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
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newJobs returns the queue /jobs, after it has put these entries into it.
func newJobs(t *testing.T, c *client.Client, entries ...string) *recipes.LockingQueue {
	t.Helper()
	q := recipes.NewLockingQueue(c, "/jobs")
	for _, data := range entries {
		require.NoError(t, q.Put(t.Context(), []byte(data), recipes.DefaultPriority))
	}
	return q
}

func takeJob(t *testing.T, q *recipes.LockingQueue, want string) *recipes.Claim {
	t.Helper()
	claim, err := q.Take(t.Context())
	require.NoError(t, err)
	require.Equal(t, want, string(claim.Data))
	return claim
}

func TestLockingQueueKeepsEntriesUntilTheirAck(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		q := newJobs(w.T, c, "a", "b")
		require.NoError(w, q.Put(w.Context(), []byte("urgent"), 1))
		require.ErrorIs(w, q.Put(w.Context(), nil, 1000), recipes.ErrPriority)

		urgent, a := takeJob(w.T, q, "urgent"), takeJob(w.T, q, "a")
		assert.Equal(w, []string{"entry-001-0000000002", "entry-100-0000000000"}, w.names(c, "/jobs/taken"))
		require.NoError(w, a.Release(w.Context()))
		again := takeJob(w.T, q, "a")
		require.Error(w, a.Ack(w.Context()), "it was released")
		assert.Greater(w, again.Token(), a.Token())

		for _, claim := range []*recipes.Claim{urgent, again, takeJob(w.T, q, "b")} {
			working, end := claim.Context(w.Context())
			require.NoError(w, claim.Ack(working))
			end()
			require.NoError(w, claim.Ack(w.Context()))
			require.NoError(w, claim.Release(w.Context()))
			synctest.Wait()
			assert.NoError(w, claim.Err())
		}
		assert.Empty(w, w.names(c, "/jobs/entries"))
		assert.Empty(w, w.names(c, "/jobs/taken"))
	})
}

func TestLockingQueueWakesAWaitingWorker(t *testing.T) {
	withFixture(t, func(w *fixture) {
		dying, waiting := w.dial(), w.dial()
		defer w.close(waiting)
		_, err := newJobs(w.T, waiting).Take(w.timeout(time.Second))
		require.ErrorIs(w, err, context.DeadlineExceeded)

		for _, c := range []*client.Client{dying, waiting} {
			var worker sync.WaitGroup
			worker.Go(func() {
				if claim, err := newJobs(w.T, c).Take(w.Context()); assert.NoError(w, err) {
					assert.Equal(w, "a", string(claim.Data))
				}
			})
			synctest.Wait()
			if c == dying {
				newJobs(w.T, waiting, "a")
			} else {
				w.close(dying)
			}
			worker.Wait()
		}
	})
}

func TestLockingQueueLooksBeyondTheClaimedEntries(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		for i := range 70 { // more than a page
			takeJob(w.T, newJobs(w.T, c, fmt.Sprint(i)), fmt.Sprint(i))
		}
	})
}

// TestLockingQueueWithLostAnswers loses the connection at each transaction in turn.
func TestLockingQueueWithLostAnswers(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		for at, dropped := int32(1), true; dropped; at++ {
			withFixture(t, func(w *fixture) {
				c := w.dial()
				defer w.close(c)
				var transactions atomic.Int32
				w.server.Decide(func(r clienttest.Request) clienttest.Action {
					if r.Op == wire.OpMulti && transactions.Add(1) == at {
						return action
					}
					return clienttest.Answer
				})
				q := newJobs(w.T, c, "a", "b")
				require.NoError(w, takeJob(w.T, q, "a").Release(w.Context()))
				require.NoError(w, takeJob(w.T, q, "a").Ack(w.Context()))
				assert.Len(w, w.names(c, "/jobs/entries"), 1)
				assert.Empty(w, w.names(c, "/jobs/taken"))
				dropped = transactions.Load() >= at
			})
		}
	}
}

func TestAnExpiredClaimCannotAcknowledge(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, err := client.DialService(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(w, err)
		defer w.close(c)
		q := newJobs(w.T, c, "a")
		old := takeJob(w.T, q, "a")
		w.server.Expire()
		<-old.Lost()
		next := takeJob(w.T, q, "a")
		err = old.Ack(w.Context())
		assert.ErrorIs(w, err, recipes.ErrLost)
		assert.NotContains(w, err.Error(), client.ErrSessionExpired.Error())
		assert.NoError(w, next.Ack(w.Context()))
	})
}

// TestAReplacedClaimIsLost replaces a claim while its worker has no connection, so that it gets no event for the deletion.
func TestAReplacedClaimIsLost(t *testing.T) {
	address := embedded.Start(t)
	var gate sync.Mutex
	var conn net.Conn
	dial := func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		gate.Lock()
		defer gate.Unlock()
		conn, err = client.DefaultDialer(ctx, network, address)
		return conn, err
	}
	worker := dialRenewing(t, client.Options{Servers: []string{address}, Dialer: dial, SessionTimeout: 40 * time.Second})
	other := dialRenewing(t, client.Options{Servers: []string{address}})
	old := takeJob(t, newJobs(t, worker, "a"), "a")

	gate.Lock()
	_ = conn.Close()
	assert.NoError(t, other.Delete(t.Context(), old.Path(), client.AnyVersion))
	next, err := newJobs(t, other).Take(t.Context())
	gate.Unlock()
	require.NoError(t, err)

	eventually(t, "the worker learns of the loss", func() bool { return old.Err() != nil })
	assert.ErrorIs(t, old.Ack(t.Context()), recipes.ErrLost)
	assert.NoError(t, next.Ack(t.Context()))
}

// TestAClaimIsReplacedAtTheLastMoment does that after Ack or Release have checked the claim, and before their transaction.
func TestAClaimIsReplacedAtTheLastMoment(t *testing.T) {
	for _, acknowledges := range []bool{true, false} {
		address := embedded.Start(t)
		other := dialRenewing(t, client.Options{Servers: []string{address}})
		var armed atomic.Bool
		var next *recipes.Claim
		replace := func(_ context.Context, r client.RequestInfo) {
			if r.Op == "get" && armed.Swap(false) {
				assert.NoError(t, other.Delete(t.Context(), r.Path, client.AnyVersion))
				next, _ = newJobs(t, other).Take(t.Context())
			}
		}
		worker := dialRenewing(t, client.Options{Servers: []string{address}, OnRequest: replace})
		old := takeJob(t, newJobs(t, worker, "a"), "a")
		armed.Store(true)
		if acknowledges {
			assert.ErrorIs(t, old.Ack(t.Context()), recipes.ErrLost)
		}
		require.NoError(t, old.Release(t.Context()))
		require.NotNil(t, next)
		assert.NoError(t, next.Ack(t.Context()))
	}
}
