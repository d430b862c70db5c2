package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/wire"
)

func (w *fixture) dialRenewing() *client.Client {
	return dialRenewing(w.T, client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
}

func (w *fixture) create(c *client.Client, path, data string, mode client.CreateMode) string {
	w.Helper()
	path, err := c.Create(w.Context(), path, []byte(data), client.CreateOptions{Mode: mode})
	require.NoError(w, err)
	return path
}

func TestContendersOfOtherLibraries(t *testing.T) {
	for name, reads := range map[string]bool{
		"_c_0a1b-lock-": false, "_c_0a1b-latch-": false, "_c_0a1b-__WRIT__": false, "0a1b__lock__": false,
		"_c_0a1b-__READ__": true, "0a1b__rlock__": true,
	} {
		withFixture(t, func(w *fixture) {
			c := w.dial()
			defer w.close(c)
			w.create(c, "/l", "", client.ModePersistent)
			w.create(c, "/l/"+name, "other", client.ModeEphemeralSequential)
			if _, err := recipes.NewLock(c, "/l", recipes.LockOptions{}).TryAcquire(w.Context()); !errors.Is(err, recipes.ErrTaken) {
				t.Errorf("lock after %s: got %v", name, err)
			}
			reader := recipes.NewRWLock(c, "/l", recipes.LockOptions{Identifier: "ours"}).Read()
			if _, err := reader.TryAcquire(w.Context()); (err == nil) != reads {
				t.Errorf("reader after %s: got %v", name, err)
			}
			if names, _ := reader.Contenders(w.Context()); reads && !slices.Equal(names, []string{"other", "ours"}) {
				t.Errorf("got contenders %v", names)
			}
		})
	}
}

// TestReleaseOutlastsAnOutage: the session survives, so the znode would block everyone.
func TestReleaseOutlastsAnOutage(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dialRenewing()
		defer w.close(c)
		err := recipes.NewLock(c, "/l", recipes.LockOptions{}).Do(w.Context(), func(ctx context.Context, _ int64) error {
			w.server.Refuse(true)
			w.server.Drop()
			<-ctx.Done()
			return context.Cause(ctx)
		})
		if !errors.Is(err, recipes.ErrSilence) {
			t.Errorf("got %v, want ErrSilence", err)
		}
		time.Sleep(time.Hour)
		w.server.Refuse(false)
		_, err = recipes.NewLock(c, "/l", recipes.LockOptions{}).Acquire(w.timeout(time.Minute))
		require.NoError(w, err)
	})
}

// TestHolderLeavesAFrozenServer: one dead machine must not cost the lock.
func TestHolderLeavesAFrozenServer(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := dialRenewing(w.T, client.Options{Servers: []string{"a:1,b:1"}, Dialer: w.server.Dial})
		defer w.close(c)
		held, err := recipes.NewLock(c, "/l", recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)
		time.Sleep(time.Minute)
		var frozen atomic.Bool
		w.server.Decide(func(clienttest.Request) clienttest.Action {
			if frozen.CompareAndSwap(false, true) {
				return clienttest.Ignore
			}
			return clienttest.Answer
		})
		time.Sleep(time.Minute)
		require.NoError(w, held.Err())
	})
}

// slowConn delays all requests.
type slowConn struct {
	net.Conn
	roundTrip time.Duration
}

func (f slowConn) Write(b []byte) (int, error) {
	time.Sleep(f.roundTrip)
	return f.Conn.Write(b)
}

func TestLockWithLongRoundTrips(t *testing.T) {
	for roundTrip, want := range map[time.Duration]error{time.Second: nil, 3 * time.Second: recipes.ErrSilence} {
		withFixture(t, func(w *fixture) {
			c := dialRenewing(w.T, client.Options{Servers: []string{"a:1"}, Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
				nc, err := w.server.Dial(ctx, "", "")
				return slowConn{nc, roundTrip}, err
			}})
			defer w.close(c)
			time.Sleep(time.Minute)
			held, err := recipes.NewLock(c, "/l", recipes.LockOptions{}).Acquire(w.Context())
			if err == nil {
				time.Sleep(time.Hour)
				err = held.Err()
			}
			if !errors.Is(err, want) {
				t.Errorf("round trips of %v: got %v, want %v", roundTrip, err, want)
			}
		})
	}
}

func TestWorkStaysInItsSession(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dialRenewing()
		defer w.close(c)
		err := recipes.NewLock(c, "/l", recipes.LockOptions{}).Do(w.Context(), func(ctx context.Context, _ int64) error {
			w.server.Expire()
			<-ctx.Done()
			_, err := recipes.NewCounter(c, "/n").Add(context.WithoutCancel(ctx), 1)
			return err
		})
		if _, written := w.server.Data("/n"); written || !errors.Is(err, client.ErrSessionExpired) {
			t.Errorf("got %v, and a write in the next session: %v", err, written)
		}
	})
}

func TestEndedCallsKeepNoMemory(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		lock, group := recipes.NewLock(c, "/l", recipes.LockOptions{}), recipes.NewGroup(c, "/g", "")
		_, err := lock.Acquire(w.Context())
		require.NoError(w, errors.Join(err, recipes.NewBarrier(c, "/b").Raise(w.Context())))
		const rounds = 1000
		heapAfterRounds := func() int64 {
			for range rounds {
				_, _, _ = group.Members(w.Context())
				_, _ = lock.Acquire(w.timeout(time.Millisecond))
				_, _ = recipes.NewQueue(c, "/q").Take(w.timeout(time.Millisecond))
				_ = recipes.NewBarrier(c, "/b").Wait(w.timeout(time.Millisecond))
				_ = recipes.Follow(w.timeout(time.Millisecond), c, "/f", func(int, error) {})
			}
			var m runtime.MemStats
			runtime.GC()
			runtime.GC()
			runtime.ReadMemStats(&m)
			return int64(m.HeapAlloc)
		}
		if before, after := heapAfterRounds(), heapAfterRounds(); after-before > 100*rounds { // a watch takes 200
			t.Errorf("a round of calls keeps %d bytes", (after-before)/rounds)
		}
	})
}

func TestAbandonedDoubleBarrierIsClosed(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dialRenewing()
		defer w.close(c)
		require.NoError(w, recipes.NewDoubleBarrier(c, "/b", 1, recipes.LockOptions{}).Enter(w.Context()))
		w.server.Expire()
		err := recipes.NewDoubleBarrier(c, "/b", 2, recipes.LockOptions{}).Enter(w.timeout(time.Minute))
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v for the first of two participants", err)
		}
	})
}

func TestWriteWhoseSessionExpiresIsNotRepeated(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dialRenewing()
		defer w.close(c)
		n := recipes.NewCounter(c, "/n")
		_, err := n.Add(w.Context(), 1)
		require.NoError(w, err)
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op != wire.OpMulti {
				return clienttest.Answer
			}
			w.server.Decide(nil)
			w.server.Refuse(true)
			time.AfterFunc(time.Second, func() { w.server.Expire(); w.server.Refuse(false) })
			return clienttest.DropAfter
		})
		_, err = n.Add(w.Context(), 1)
		if value, _ := w.server.Data("/n"); value != "2" || !errors.Is(err, recipes.ErrUnknown) {
			t.Errorf("got %s, %v, want 2 and ErrUnknown", value, err)
		}
	})
}

func TestCacheReportsEveryDifference(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, other := w.dialRenewing(), w.dialRenewing()
		defer w.close(c, other)
		cache := recipes.NewCache(c, "/c")
		changes, proceed := make(chan string, 10), make(chan struct{}, 10)
		go cache.Run(w.Context(), func(c recipes.Change) {
			changes <- fmt.Sprint(map[client.EventType]string{client.EventCreated: "+", client.EventDeleted: "-"}[c.Type], c.Path, "=", string(c.Data))
			<-proceed
		})
		expect := func(want ...string) {
			t.Helper()
			for _, want := range want {
				if got := <-changes; got != want {
					t.Errorf("got %s, want %s", got, want)
				}
				proceed <- struct{}{}
			}
		}
		<-cache.Ready()
		for _, path := range []string{"/c", "/c/a", "/c/a/x", "/c/b"} {
			w.create(other, path, "1", client.ModePersistent)
			expect("+" + path + "=1")
		}
		w.create(other, "/c/gone", "1", client.ModeEphemeral)
		synctest.Wait() // the cache is busy with this change, and misses the next ones
		w.server.Expire()
		time.Sleep(time.Second)
		_, err := other.Multi(w.Context(), new(client.Ops).Set("/c/a/x", []byte("2"), 0).Delete("/c/b", 0).Create("/c/b", nil, client.CreateOptions{}))
		require.NoError(w, err)
		expect("+/c/gone=1", "-/c/b=1", "+/c/b=", "/c/a/x=2", "-/c/gone=1")
		if n, _ := cache.Get("/c/a/x"); string(n.Data) != "2" || len(cache.Children("/c")) != 2 {
			t.Errorf("got %v and children %v", n, cache.Children("/c"))
		}
	})
}

func TestRegisterWaitsForAnEarlierRun(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, earlier := w.dial(), w.dial()
		defer w.close(c)
		w.create(earlier, "/me", "old", client.ModeEphemeral)
		if err := recipes.Register(w.timeout(time.Second), c, "/me", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
		go recipes.Register(w.Context(), c, "/me", []byte("new"))
		for _, want := range []string{"old", "new"} {
			synctest.Wait()
			if got, _ := w.server.Data("/me"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			w.close(earlier)
		}
		if err := recipes.Register(w.Context(), c, "/zookeeper", nil); !errors.Is(err, recipes.ErrTaken) {
			t.Errorf("got %v for a persistent znode", err)
		}
	})
}
