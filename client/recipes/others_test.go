package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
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

// loseAnswers makes the server hang up on some writes, before or after it carries them out.
func loseAnswers(w *fixture, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	var mu sync.Mutex
	w.server.Decide(func(request clienttest.Request) clienttest.Action {
		mu.Lock()
		defer mu.Unlock()
		if request.Op != wire.OpMulti || random.IntN(3) > 0 {
			return clienttest.Answer
		}
		return []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter}[random.IntN(2)]
	})
}

func TestQueueDeliversEveryEntryOnce(t *testing.T) {
	for seed := range uint64(5) {
		withFixture(t, func(w *fixture) {
			a, b := w.dial(), w.dial()
			loseAnswers(w, seed)
			const entries = 30
			var all sync.WaitGroup
			all.Go(func() {
				for i := range entries {
					err := recipes.NewQueue(a, "/q").Put(w.Context(), fmt.Append(nil, i),
						recipes.DefaultPriority)
					assert.NoError(w, err)
				}
			})
			var mu sync.Mutex
			var got []string
			for range 2 {
				all.Go(func() {
					for {
						data, err := recipes.NewQueue(b, "/q").Take(w.timeout(time.Hour))
						if errors.Is(err, context.DeadlineExceeded) {
							return
						}
						if err != nil {
							w.Error(err)
							return
						}
						mu.Lock()
						got = append(got, string(data))
						mu.Unlock()
					}
				})
			}
			all.Wait()
			w.server.Decide(nil)
			slices.Sort(got)
			if len(got) != entries || len(slices.Compact(got)) != entries {
				t.Errorf("seed %d: got %d entries %v, want each of %d once", seed, len(got), got, entries)
			}
			w.close(a, b)
		})
	}
}

func TestQueuePriority(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		q := recipes.NewQueue(c, "/q")
		for _, e := range []struct {
			data     string
			priority int
		}{{"late", 200}, {"first", 5}, {"middle", 100}, {"second", 5}} {
			require.NoError(w, q.Put(w.Context(), []byte(e.data), e.priority))
		}
		if err := q.Put(w.Context(), nil, 1000); !errors.Is(err, recipes.ErrPriority) {
			t.Errorf("got %v, want ErrPriority", err)
		}
		if n, err := q.Len(w.Context()); n != 4 || err != nil {
			t.Errorf("got length %d, %v, want 4", n, err)
		}
		for _, want := range []string{"first", "second", "middle", "late"} {
			if got, err := q.Take(w.Context()); string(got) != want || err != nil {
				t.Errorf("got %s, %v, want %s", got, err, want)
			}
		}
		w.close(c)
	})
}

func TestCounterCountsOnce(t *testing.T) {
	for seed := range uint64(5) {
		withFixture(t, func(w *fixture) {
			a, b := w.dial(), w.dial()
			loseAnswers(w, seed)
			var all sync.WaitGroup
			for _, c := range []*client.Client{a, b} {
				all.Go(func() {
					for range 20 {
						_, err := recipes.NewCounter(c, "/n/count").Add(w.Context(), 3)
						assert.NoError(w, err)
					}
				})
			}
			all.Wait()
			w.server.Decide(nil)
			n := recipes.NewCounter(a, "/n/count")
			_, err := n.Add(w.Context(), -20)
			assert.NoError(t, err)
			if got, err := n.Value(w.Context()); got != 100 || err != nil {
				t.Errorf("seed %d: got %d, %v, want 100", seed, got, err)
			}
			_, err = a.Set(w.Context(), "/n/count", []byte("12.5"), client.AnyVersion)
			require.NoError(w, err)
			if _, err := n.Add(w.Context(), 1); !errors.Is(err, recipes.ErrNotANumber) {
				t.Errorf("got %v, want ErrNotANumber", err)
			}
			w.close(a, b)
		})
	}
}

func TestBarrier(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		b := recipes.NewBarrier(c, "/up/barrier")
		require.NoError(w, b.Wait(w.Context()))
		require.NoError(w, b.Raise(w.Context()))
		if err := b.Wait(w.timeout(time.Minute)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v while the barrier is up", err)
		}
		done := make(chan error)
		go func() { done <- b.Wait(w.Context()) }()
		synctest.Wait()
		require.NoError(w, b.Lift(w.Context()))
		require.NoError(w, <-done)
		w.close(c)
	})
}

// TestDoubleBarrier uses one barrier repeatedly with members of different speed: no member
// may start or finish a round before the others.
func TestDoubleBarrier(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		const members, rounds = 3, 6
		var mu sync.Mutex
		entered, left := make([]int, rounds), make([]int, rounds)
		var all sync.WaitGroup
		for m := range members {
			all.Go(func() {
				b := recipes.NewDoubleBarrier(c, "/b", members, recipes.LockOptions{})
				r := rand.New(rand.NewPCG(uint64(m), 1))
				for round := range rounds {
					time.Sleep(time.Duration(r.IntN(1000)) * time.Millisecond)
					mu.Lock()
					entered[round]++
					mu.Unlock()
					if err := b.Enter(w.timeout(time.Hour)); err != nil {
						w.Errorf("round %d: enter: %v", round, err)
						return
					}
					mu.Lock()
					if entered[round] != members {
						w.Errorf("round %d began with %d of %d", round, entered[round], members)
					}
					mu.Unlock()
					time.Sleep(time.Duration(r.IntN(1000)) * time.Millisecond)
					mu.Lock()
					left[round]++
					mu.Unlock()
					if err := b.Leave(w.timeout(time.Hour)); err != nil {
						w.Errorf("round %d: leave: %v", round, err)
						return
					}
					mu.Lock()
					if left[round] != members {
						w.Errorf("round %d ended with %d of %d", round, left[round], members)
					}
					mu.Unlock()
				}
			})
		}
		all.Wait()
		w.close(c)
	})
}

func TestGroup(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a, b := w.dial(), w.dial()
		anna, bert := recipes.NewGroup(a, "/g", "anna"), recipes.NewGroup(b, "/g", "bert")
		require.NoError(w, anna.Join(w.Context()))
		members, changed, err := anna.Members(w.Context())
		if err != nil || len(members) != 1 || members[0] != (recipes.Member{ID: anna.ID(), Identifier: "anna"}) {
			t.Errorf("got %v, %v, want anna", members, err)
		}
		require.NoError(w, bert.Join(w.Context()))
		require.NoError(w, bert.Join(w.Context()))
		<-changed
		members, changed, err = anna.Members(w.Context())
		if err != nil || len(members) != 2 {
			t.Errorf("got %v, %v, want both", members, err)
		}
		w.close(b)
		<-changed
		if members, _, err = anna.Members(w.Context()); err != nil || len(members) != 1 {
			t.Errorf("got %v, %v, want anna only", members, err)
		}
		require.NoError(w, anna.Leave(w.Context()))
		w.close(a)
	})
}
