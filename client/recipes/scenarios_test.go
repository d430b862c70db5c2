package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

type acquirer = func(context.Context) (*recipes.Held, error)

// scenarios say what the victim and its rival do in TestFaults.
var scenarios = []struct {
	name string
	play func(*trial)
}{
	{"lock", lockScenario(false, func(r *trial, c *client.Client, o recipes.LockOptions) acquirer {
		return recipes.NewLock(c, r.path, o).Acquire
	})},
	{"taken-lock", lockScenario(true, func(r *trial, c *client.Client, o recipes.LockOptions) acquirer {
		return recipes.NewLock(c, r.path, o).Acquire
	})},
	{"reader", lockScenario(true, func(r *trial, c *client.Client, o recipes.LockOptions) acquirer {
		if c == r.victim {
			return recipes.NewRWLock(c, r.path, o).Read().Acquire
		}
		return recipes.NewRWLock(c, r.path, o).Write().Acquire
	})},
	{"election", lockScenario(true, func(r *trial, c *client.Client, o recipes.LockOptions) acquirer {
		return recipes.NewElection(c, r.path, o).Campaign
	})},
	{"semaphore", lockScenario(true, func(r *trial, c *client.Client, o recipes.LockOptions) acquirer {
		return recipes.NewSemaphore(c, r.path, 1, o).Acquire
	})},
	{"queue", queueScenario},
	{"locking-queue", lockingQueueScenario},
	{"counter", counterScenario},
	{"group", groupScenario},
	{"barrier", barrierScenario},
	{"double-barrier", doubleBarrierScenario},
	{"watchers", watchersScenario},
}

// retry repeats a call that only fails because the machine is too busy for the victim's session, or because the connection is new.
func (r *trial) retry(call func() error) {
	r.t.Helper()
	err := call()
	for errors.Is(err, recipes.ErrSilence) || errors.Is(err, client.ErrConnectionLoss) || errors.Is(err, client.ErrSessionExpired) {
		err = call()
	}
	assert.NoError(r.t, err)
}

// clear deletes the persistent znodes of a scenario.
func (r *trial) clear() {
	r.retry(func() error {
		if _, err := r.rival.DeleteAll(r.safeCtx, r.path, 100); !errors.Is(err, client.ErrNoNode) {
			return err
		}
		return nil
	})
}

// criticalSection checks that only one client holds the lock at a time, and that the tokens grow.
type criticalSection struct {
	r      *trial
	mu     sync.Mutex
	inside map[*recipes.Held]*client.Client
	token  int64
}

func (s *criticalSection) enter(c *client.Client, h *recipes.Held) {
	s.mu.Lock()
	defer s.mu.Unlock()
	mayHaveLost := func(c *client.Client, h *recipes.Held) bool { // a forced expiry comes without warning
		return c == s.r.victim && s.r.expired.Load() || time.Now().After(h.Deadline())
	}
	if mayHaveLost(c, h) {
		return
	}
	for other, owner := range s.inside {
		if !mayHaveLost(owner, other) {
			s.r.t.Errorf("two holders: %s and %s", other.Path(), h.Path())
		}
	}
	if h.Token() <= s.token {
		s.r.t.Errorf("got token %d after %d", h.Token(), s.token)
	}
	s.inside[h], s.token = c, h.Token()
}

func (s *criticalSection) leave(ctx context.Context, h *recipes.Held) {
	s.mu.Lock()
	delete(s.inside, h)
	s.mu.Unlock()
	_ = h.Release(ctx) // the trial checks that the znode is deleted
}

// lockScenario lets the victim take a lock, which is free or taken, while the rival queues after it.
func lockScenario(taken bool, lock func(*trial, *client.Client, recipes.LockOptions) acquirer) func(*trial) {
	return func(r *trial) {
		s := &criticalSection{r: r, inside: map[*recipes.Held]*client.Client{}}
		take := func(c *client.Client, waiting func()) (held *recipes.Held) {
			r.retry(func() (err error) {
				if held, err = lock(r, c, recipes.LockOptions{Waiting: func(int) { waiting() }})(r.safeCtx); err == nil {
					s.enter(c, held)
				}
				return err
			})
			return held
		}
		takeAndRelease := func(c *client.Client, waiting func()) {
			if held := take(c, waiting); held != nil {
				s.leave(r.safeCtx, held)
			}
		}
		var others sync.WaitGroup
		releaseFirst := func() {}
		if taken {
			if first := take(r.rival, func() {}); first != nil {
				releaseFirst = sync.OnceFunc(func() { others.Go(func() { s.leave(r.safeCtx, first) }) })
			}
		}
		held, err := lock(r, r.victim, recipes.LockOptions{Waiting: func(int) { releaseFirst() }})(r.faultCtx)
		if releaseFirst(); err == nil {
			s.enter(r.victim, held)
			queued, signal := context.WithCancel(r.safeCtx)
			others.Go(func() {
				defer signal()
				takeAndRelease(r.rival, signal)
			})
			<-queued.Done()
			s.leave(r.faultCtx, held)
		}
		others.Wait()
		r.heal()
		takeAndRelease(r.rival, func() {})
		takeAndRelease(r.victim, func() {})
	}
}

// writeCounts counts writes that have happened for sure, and those that may have.
type writeCounts struct{ certain, unknown int }

func (t *writeCounts) add(err error) {
	if err == nil {
		t.certain++
	} else if errors.Is(err, recipes.ErrUnknown) {
		t.unknown++
	}
}

func queueScenario(r *trial) {
	defer r.clear()
	q, other := recipes.NewQueue(r.victim, r.path+"/q"), recipes.NewQueue(r.rival, r.path+"/q")
	var put, taken writeCounts
	put.add(q.Put(r.faultCtx, nil, 1))
	assert.NoError(r.t, other.Put(r.safeCtx, nil, 2))
	_, err := q.Take(r.faultCtx)
	taken.add(err)
	r.heal()
	r.retry(func() error { return r.rival.Sync(r.safeCtx, "/") })
	left, err := other.Len(r.safeCtx)
	if want := 1 + put.certain - taken.certain; assert.NoError(r.t, err) && (left < want-taken.unknown || left > want+put.unknown) {
		r.t.Errorf("%d entries are left; the rival put 1, the victim put %+v and took %+v", left, put, taken)
	}
}

// lockingQueueScenario lets the victim release an entry, and then acknowledge it. Unless that has succeeded, the rival gets the entry.
func lockingQueueScenario(r *trial) {
	defer r.clear()
	q, other := recipes.NewLockingQueue(r.victim, r.path), recipes.NewLockingQueue(r.rival, r.path)
	assert.NoError(r.t, other.Put(r.safeCtx, nil, 1))
	if claim, err := q.Take(r.faultCtx); err == nil {
		_ = claim.Release(r.faultCtx) // the trial checks that the znode is deleted
	}
	var acknowledged writeCounts
	if claim, err := q.Take(r.faultCtx); err == nil {
		acknowledged.add(claim.Ack(r.faultCtx))
	}
	r.heal()
	r.retry(func() error { return r.rival.Sync(r.safeCtx, "/") })
	left, err := other.Len(r.safeCtx)
	if assert.NoError(r.t, err) && acknowledged.unknown == 0 && left != 1-acknowledged.certain {
		r.t.Errorf("%d entries are left; the rival put 1, and the victim acknowledged %+v", left, acknowledged)
	}
	if left == 1 && acknowledged.unknown == 0 {
		if claim, err := other.Take(r.safeCtx); assert.NoError(r.t, err) {
			assert.NoError(r.t, claim.Ack(r.safeCtx))
		}
	}
}

func counterScenario(r *trial) {
	defer r.clear()
	var added writeCounts
	for range 2 {
		_, err := recipes.NewCounter(r.victim, r.path+"/n").Add(r.faultCtx, 1)
		added.add(err)
	}
	r.heal()
	sum, err := recipes.NewCounter(r.rival, r.path+"/n").Add(r.safeCtx, 0)
	if assert.NoError(r.t, err) && (int(sum) < added.certain || int(sum) > added.certain+added.unknown) {
		r.t.Errorf("got %d after adding %+v", sum, added)
	}
}

func groupScenario(r *trial) {
	g := recipes.NewGroup(r.victim, r.path, "victim")
	if g.Join(r.faultCtx) == nil {
		_, _ = g.List(r.faultCtx)
		_ = g.Leave(r.faultCtx)
	}
	r.heal()
	if r.longOutage { // a cleanup that is still in progress must not undo this
		eventually(r.t, "the victim is a member again", func() bool {
			if g.Join(r.safeCtx) != nil {
				return false
			}
			members, err := g.List(r.safeCtx)
			return err == nil && len(members) == 1
		})
		r.retry(func() error { return g.Leave(r.safeCtx) })
	}
}

func barrierScenario(r *trial) {
	defer r.clear()
	b := recipes.NewBarrier(r.victim, r.path+"/b")
	var lifted atomic.Bool
	var other sync.WaitGroup
	defer other.Wait()
	if b.Raise(r.faultCtx) != nil {
		r.retry(func() error { return r.victim.Sync(r.safeCtx, "/") }) // it may be raised
		return
	}
	other.Go(func() {
		time.Sleep(5 * time.Millisecond) // the victim usually waits by then; either order must work
		lifted.Store(true)
		assert.NoError(r.t, recipes.NewBarrier(r.rival, r.path+"/b").Lift(r.safeCtx))
	})
	if b.Wait(r.faultCtx) == nil && !lifted.Load() {
		r.t.Error("the victim passed a barrier that is up")
	}
}

func doubleBarrierScenario(r *trial) {
	var other sync.WaitGroup
	waiting, giveUp := context.WithCancel(r.safeCtx)
	defer giveUp()
	other.Go(func() {
		b := recipes.NewDoubleBarrier(r.rival, r.path, 2, recipes.LockOptions{})
		if b.Enter(waiting) != nil {
			return
		}
		assert.NoError(r.t, b.Leave(r.safeCtx))
	})
	b := recipes.NewDoubleBarrier(r.victim, r.path, 2, recipes.LockOptions{})
	entering, stop := context.WithTimeout(r.faultCtx, 2*victimTimeout) // the rival may have passed with the victim's old session
	defer stop()
	if b.Enter(entering) == nil {
		_ = b.Leave(r.faultCtx)
	}
	giveUp()
	other.Wait()
	r.heal()
	eventually(r.t, "the barrier is empty and closed", func() bool {
		names, err := r.rival.Children(r.safeCtx, r.path)
		return errors.Is(err, client.ErrNoNode) || err == nil && len(names) == 0
	})
}

// watchersScenario runs all recipes that follow the tree. Unless they were canceled, they end with the latest state.
func watchersScenario(r *trial) {
	defer r.clear()
	var mu sync.Mutex
	seen := map[string]string{}
	see := func(key string, value any) {
		mu.Lock()
		defer mu.Unlock()
		seen[key] = fmt.Sprint(value)
	}
	var all sync.WaitGroup
	defer all.Wait()
	defer r.cancel()
	start := func(run func() error) {
		all.Go(func() {
			if err := run(); !errors.Is(err, context.Canceled) {
				r.t.Errorf("got %v before the context ended", err)
			}
		})
	}
	dir := r.path + "/keep"
	cache := recipes.NewCache(r.victim, dir)
	start(func() error { return recipes.Register(r.faultCtx, r.victim, dir+"/victim", []byte("here")) })
	start(func() error {
		return cache.Run(r.faultCtx, func(c recipes.Change) {
			n, _ := cache.Get(c.Path)
			see("cache"+c.Path[len(dir):], string(n.Data))
		})
	})
	start(func() error {
		return recipes.Follow(r.faultCtx, r.victim, dir+"/n", func(n int, _ error) { see("follow", n) })
	})
	start(func() error {
		return recipes.NewElection(r.victim, r.path+"/e", recipes.LockOptions{}).Observe(r.faultCtx, func(l recipes.Leader) { see("leader", l.Identifier) })
	})
	held, err := recipes.NewElection(r.rival, r.path+"/e", recipes.LockOptions{Identifier: "rival"}).Campaign(r.safeCtx)
	if !assert.NoError(r.t, err) {
		return
	}
	defer held.Release(r.safeCtx)
	_, err = recipes.NewCounter(r.rival, dir+"/n").Add(r.safeCtx, 7)
	assert.NoError(r.t, err)
	want := map[string]string{"cache/victim": "here", "cache/n": "7", "follow": "7", "leader": "rival"}
	eventually(r.t, fmt.Sprint("the victim sees ", want), func() bool {
		mu.Lock()
		defer mu.Unlock()
		maps.DeleteFunc(seen, func(key, _ string) bool { return want[key] == "" })
		return maps.Equal(seen, want) || r.faultCtx.Err() != nil
	})
	r.heal()
}
