package recipes_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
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

func TestLockIsFairAndItsTokensGrow(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const participants = 5
		var clients []*client.Client
		var order []int
		var tokens []int64
		var mu sync.Mutex
		var all sync.WaitGroup
		first, err := recipes.NewLock(w.dialInto(&clients), "/a/lock", recipes.LockOptions{Identifier: "0"}).
			Acquire(w.Context())
		require.NoError(w, err)
		for i := range participants {
			c := w.dialInto(&clients)
			all.Go(func() {
				held, err := recipes.NewLock(c, "/a/lock", recipes.LockOptions{}).Acquire(w.Context())
				if err != nil {
					w.Error(err)
					return
				}
				mu.Lock()
				order, tokens = append(order, i), append(tokens, held.Token())
				mu.Unlock()
				assert.NoError(w, held.Release(w.Context()))
			})
			synctest.Wait()
		}
		if len(order) != 0 {
			t.Errorf("got holders %v while the first still holds the lock", order)
		}
		require.NoError(w, first.Release(w.Context()))
		all.Wait()
		if want := []int{0, 1, 2, 3, 4}; !slices.Equal(order, want) {
			t.Errorf("got order %v, want %v", order, want)
		}
		if !slices.IsSorted(tokens) || tokens[0] <= first.Token() || len(slices.Compact(tokens)) != participants {
			t.Errorf("got tokens %v after %d, want them to grow", tokens, first.Token())
		}
		w.close(clients...)
	})
}

func (w *fixture) dialInto(clients *[]*client.Client) *client.Client {
	w.Helper()
	*clients = append(*clients, w.dial())
	return (*clients)[len(*clients)-1]
}

// A read proves nothing: the leader may have ended the session already.
func TestLockNeedsTheLeadersConfirmation(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		read := false
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if read {
				return clienttest.Ignore
			}
			read = r.Op == wire.OpGetData && strings.Contains(r.Path, "__lock__")
			return clienttest.Answer
		})
		if _, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.timeout(time.Second)); err == nil || !read {
			t.Errorf("got %v, want an error after the znode was read (%v)", err, read)
		}
		w.server.Decide(nil)
		w.server.Drop()
		w.close(c)
	})
}

func TestLockAfterALostAnswer(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		withFixture(t, func(w *fixture) {
			c := w.dial()
			_, err := c.Create(w.Context(), "/lock", nil, client.CreateOptions{})
			require.NoError(w, err)
			lost, synced := 0, true
			w.server.Decide(func(r clienttest.Request) clienttest.Action {
				switch {
				case r.Op == wire.OpMulti && bytes.Contains(r.Body, []byte("lock-")) && lost < 3:
					lost++
					synced = false
					return action
				case r.Op == wire.OpSync:
					synced = true
				case r.Path == "/lock" && !synced:
					w.Errorf("operation %d looks for the znode without a sync: the server may not have it yet", r.Op)
				}
				return clienttest.Answer
			})
			held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.timeout(time.Minute))
			require.NoError(w, err)
			if names := w.names(c, "/lock"); len(names) != 2 || !strings.HasSuffix(held.Path(), names[0]) {
				t.Errorf("action %d: got znodes %v, want only %s and one for Curator", action, names, held.Path())
			}
			w.server.Decide(nil)
			stat, _, err := c.Exists(w.Context(), held.Path())
			if err != nil || stat.Czxid != held.Token() {
				t.Errorf("got token %d, want czxid %d (%v)", held.Token(), stat.Czxid, err)
			}
			require.NoError(w, held.Release(w.Context()))
			if names := w.names(c, "/lock"); len(names) != 0 {
				t.Errorf("got %v after the release, want nothing", names)
			}
			if lost == 0 {
				t.Error("no answer was lost")
			}
			w.close(c)
		})
	}
}

func TestTryAndTimeout(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a, b := w.dial(), w.dial()
		held, err := recipes.NewLock(a, "/lock", recipes.LockOptions{}).TryAcquire(w.Context())
		require.NoError(w, err)
		var positions []int
		other := recipes.NewLock(b, "/lock", recipes.LockOptions{Identifier: "b", Waiting: func(n int) {
			positions = append(positions, n)
		}})
		if _, err := other.TryAcquire(w.Context()); !errors.Is(err, recipes.ErrTaken) {
			t.Errorf("got %v, want ErrTaken", err)
		}
		if _, err := other.Acquire(w.timeout(3 * time.Second)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want DeadlineExceeded", err)
		}
		if !slices.Equal(positions, []int{1}) {
			t.Errorf("got positions %v, want [1]", positions)
		}
		if names := w.names(a, "/lock"); len(names) != 2 {
			t.Errorf("got %v, want only the holder's two: a contender that gives up must leave the queue", names)
		}
		require.NoError(w, held.Release(w.Context()))
		w.close(a, b)
	})
}

func TestLostLock(t *testing.T) {
	tests := []struct {
		name        string
		injectFault func(w *fixture, c *client.Client, h *recipes.Held)
		want        error
	}{
		{"deleted", func(w *fixture, c *client.Client, h *recipes.Held) {
			require.NoError(w, c.Delete(w.Context(), h.Path(), client.AnyVersion))
		}, recipes.ErrLost},
		{"expired", func(w *fixture, _ *client.Client, _ *recipes.Held) { w.server.Expire() }, client.ErrSessionExpired},
		{"silent", func(w *fixture, _ *client.Client, _ *recipes.Held) {
			w.server.Refuse(true)
			w.server.Drop()
		}, recipes.ErrSilence},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			withFixture(t, func(w *fixture) {
				c := w.dial()
				held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.Context())
				require.NoError(w, err)
				time.Sleep(3 * c.SessionTimeout()) // fake time; an idle holder keeps its lock
				synctest.Wait()
				select {
				case <-held.Lost():
					t.Fatalf("lost while nothing happened: %v", held.Err())
				default:
				}
				test.injectFault(w, c, held)
				faultAt := time.Now()
				<-held.Lost()
				if !errors.Is(held.Err(), test.want) {
					t.Errorf("got %v, want %v", held.Err(), test.want)
				}
				if d := time.Since(faultAt); d >= c.SessionTimeout() {
					t.Errorf("noticed after %v, want less than the session timeout %v", d, c.SessionTimeout())
				}
				w.server.Refuse(false)
				w.close(c)
			})
		})
	}
}

func TestReadersAndWriters(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		lock := recipes.NewRWLock(c, "/rw", recipes.LockOptions{})
		r1, err := lock.Read().TryAcquire(w.Context())
		require.NoError(w, err)
		r2, err := lock.Read().TryAcquire(w.Context())
		require.NoError(w, err)
		got := make(chan string, 3)
		start := func(name string, side *recipes.Lock) {
			go func() {
				held, err := side.Acquire(w.Context())
				if err != nil {
					w.Error(err)
				} else {
					got <- name
					<-time.After(time.Second)
					_ = held.Release(w.Context())
				}
			}()
			synctest.Wait()
		}
		start("writer", lock.Write())
		start("reader", lock.Read())
		if len(got) != 0 {
			t.Fatalf("got %s while two readers hold the lock", <-got)
		}
		require.NoError(w, r1.Release(w.Context()))
		synctest.Wait()
		if len(got) != 0 {
			t.Fatalf("got %s while one reader holds the lock", <-got)
		}
		require.NoError(w, r2.Release(w.Context()))
		if first, second := <-got, <-got; first != "writer" || second != "reader" {
			t.Errorf("got %s and %s, want the writer, then the reader", first, second)
		}
		time.Sleep(2 * time.Second)
		w.close(c)
	})
}

func TestSemaphore(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		semaphore := recipes.NewSemaphore(c, "/s", 2, recipes.LockOptions{Identifier: "x"})
		a, err := semaphore.Acquire(w.Context())
		require.NoError(w, err)
		b, err := semaphore.TryAcquire(w.Context())
		require.NoError(w, err)
		if _, err := semaphore.TryAcquire(w.Context()); !errors.Is(err, recipes.ErrTaken) {
			t.Errorf("got %v, want ErrTaken", err)
		}
		if holders, err := semaphore.Holders(w.Context()); err != nil || !slices.Equal(holders, []string{"x", "x"}) {
			t.Errorf("got holders %v, %v", holders, err)
		}
		third := make(chan *recipes.Held)
		go func() {
			held, err := semaphore.Acquire(w.Context())
			assert.NoError(w, err)
			third <- held
		}()
		synctest.Wait()
		require.NoError(w, a.Release(w.Context()))
		held := <-third
		if held.Token() <= b.Token() {
			t.Errorf("got token %d after %d", held.Token(), b.Token())
		}
		if _, err := recipes.NewSemaphore(c, "/s", 3, recipes.LockOptions{}).
			Acquire(w.Context()); !errors.Is(err, recipes.ErrLeases) {
			t.Errorf("got %v, want ErrLeases", err)
		}
		require.NoError(w, held.Release(w.Context()))
		require.NoError(w, b.Release(w.Context()))
		if data, _ := w.server.Data("/s"); data != "2" {
			t.Errorf("got data %q, want the number of leases", data)
		}
		w.close(c)
	})
}

func TestElection(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a, b := w.dial(), w.dial()
		leading := make(chan string)
		end := make(chan struct{})
		campaign := func(c *client.Client, name string, result chan<- error) {
			go func() {
				result <- recipes.NewElection(c, "/e", recipes.LockOptions{Identifier: name}).
					Run(w.Context(), func(ctx context.Context, _ int64) error {
						leading <- name
						select {
						case <-ctx.Done():
							return context.Cause(ctx)
						case <-end:
							return nil
						}
					})
			}()
			synctest.Wait()
		}
		first, second := make(chan error, 1), make(chan error, 1)
		campaign(a, "a", first)
		if name := <-leading; name != "a" {
			t.Errorf("got leader %s", name)
		}
		campaign(b, "b", second)
		contenders, err := recipes.NewElection(b, "/e", recipes.LockOptions{}).Contenders(w.Context())
		if err != nil || !slices.Equal(contenders, []string{"a", "b"}) {
			t.Errorf("got contenders %v, %v", contenders, err)
		}
		require.NoError(w, a.Delete(w.Context(), "/e/"+w.names(a, "/e")[slices.IndexFunc(w.names(a, "/e"),
			func(n string) bool { return strings.HasSuffix(n, "0000000000") })], client.AnyVersion))
		if name := <-leading; name != "b" {
			t.Errorf("got leader %s", name)
		}
		if err := <-first; !errors.Is(err, recipes.ErrLost) {
			t.Errorf("got %v, want ErrLost", err)
		}
		close(end)
		require.NoError(w, <-second)
		if contenders, err := recipes.NewElection(b, "/e", recipes.LockOptions{}).Contenders(w.Context()); err != nil ||
			len(contenders) > 0 {
			t.Errorf("got contenders %v, %v after all resigned", contenders, err)
		}
		w.close(a, b)
	})
}

// TestStalledHolderKnowsAtOnce: a holder that asks before it begins its work must not depend on which goroutine wakes first.
func TestStalledHolderKnowsAtOnce(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		lock := recipes.NewLock(c, "/lock", recipes.LockOptions{})
		released, err := lock.Acquire(w.Context())
		require.NoError(w, err)
		require.NoError(w, released.Release(w.Context()))
		released.Stall()
		require.NoError(w, released.Err())

		held, err := lock.Acquire(w.Context())
		require.NoError(w, err)
		held.Stall()
		if err := held.Err(); !errors.Is(err, recipes.ErrSilence) {
			w.Errorf("got %v, want ErrSilence", err)
		}
		select {
		case <-held.Lost():
		default:
			w.Error("Lost is still open")
		}
		require.NoError(w, held.Release(w.Context()))
	})
}
