package recipes_test

import (
	"errors"
	"strings"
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

// TestOneReleaseWakesOneContender: waking all of a thousand contenders would be a thundering herd.
func TestOneReleaseWakesOneContender(t *testing.T) {
	withFixture(t, func(w *fixture) {
		var clients []*client.Client
		held, err := recipes.NewLock(w.dialInto(&clients), "/lock", recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		next := make(chan *recipes.Held, 5)
		for range cap(next) {
			c := w.dialInto(&clients)
			go func() {
				held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.Context())
				assert.NoError(w, err)
				next <- held
			}()
			synctest.Wait()
		}
		for range cap(next) {
			lists := 0
			w.server.Decide(func(r clienttest.Request) clienttest.Action {
				if r.Path == "/lock" {
					lists++
				}
				return clienttest.Answer
			})
			require.NoError(w, held.Release(w.Context()))
			synctest.Wait()
			if w.server.Decide(nil); lists != 1 {
				t.Errorf("the queue was listed %d times after a release, want once", lists)
			}
			held = <-next
		}
		require.NoError(w, held.Release(w.Context()))
		w.close(clients...)
	})
}

// TestReleaseRemovesALateZnode: a create whose answer was lost may be carried out after its
// retry. The second znode would block the queue until the session ends.
func TestReleaseRemovesALateZnode(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, other := w.dial(), w.dial()
		_, err := c.Create(w.Context(), "/lock", nil, client.CreateOptions{})
		require.NoError(w, err)
		lost := false
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpMulti && !lost {
				lost = true
				return clienttest.DropBefore
			}
			return clienttest.Answer
		})
		held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		prefix := held.Path()[:len(held.Path())-len("0000000000")]
		_, err = other.Create(w.Context(), prefix, nil, client.CreateOptions{Mode: client.ModePersistentSequential})
		require.NoError(w, err)
		require.NoError(w, held.Release(w.Context()))
		if names := w.names(c, "/lock"); !lost || len(names) != 0 {
			t.Errorf("answer lost: %v; got %v after the release, want nothing", lost, names)
		}
		w.close(c, other)
	})
}

// TestAcquireChecksItsZnodeLast: the znode may be deleted while its owner reaches the front.
func TestAcquireChecksItsZnodeLast(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, other := w.dial(), w.dial()
		deleted := false
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpGetData && strings.Contains(r.Path, "__lock__") && !deleted {
				deleted = true
				assert.NoError(w, other.Delete(w.Context(), r.Path, client.AnyVersion))
			}
			return clienttest.Answer
		})
		if _, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).
			Acquire(w.Context()); !errors.Is(err, client.ErrNoNode) {
			t.Errorf("got %v, want %v", err, client.ErrNoNode)
		}
		w.close(c, other)
	})
}

// TestSessionTimeoutCountsFromTheRequest: the server counts the session timeout from the request.
// A slow answer must not make the holder believe that it has more time.
func TestSessionTimeoutCountsFromTheRequest(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		time.Sleep(c.SessionTimeout())
		synctest.Wait()
		var asked time.Time
		slept := make(chan struct{})
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			switch {
			case !asked.IsZero():
				return clienttest.Ignore
			case r.Op != wire.OpMulti:
				return clienttest.Answer
			}
			asked = time.Now()
			time.Sleep(c.SessionTimeout() / 5)
			close(slept)
			return clienttest.Answer
		})
		<-slept
		synctest.Wait()
		w.server.Refuse(true)
		w.server.Drop()
		<-held.Lost()
		if d := time.Since(asked); d > c.SessionTimeout()/2 || held.Deadline().Sub(asked) > c.SessionTimeout()*3/4 {
			t.Errorf("lost %v after the last confirmed request, with a deadline of %v", d, held.Deadline().Sub(asked))
		}
		w.server.Decide(nil)
		w.server.Refuse(false)
		w.close(c)
	})
}
