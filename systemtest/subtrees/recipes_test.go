package subtrees

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// helperArgument makes the test binary run one recipe or a plain walk, so that its time and memory can be measured like a
// command's. The next arguments are a name, a server and a number.
const helperArgument = "helper"

func runHelper(name, server, number string) error {
	n, err := strconv.Atoi(number)
	if err != nil {
		return err
	}
	ctx := context.Background()
	h := helper{ctx: ctx, n: n, path: fmt.Sprint("/", name, time.Now().UnixNano()), options: client.Options{Servers: []string{server}}}
	if h.c, err = client.Dial(ctx, h.options); err != nil {
		return err
	}
	return errors.Join(h.run(name), h.c.Close(ctx))
}

// helper runs a recipe with n participants or entries, which share one session.
type helper struct {
	ctx     context.Context
	c       *client.Client
	options client.Options
	path    string
	n       int
}

func (h helper) together(do func(i int) error) error { return parallel.UntilError(h.n, h.n, do) }

func (h helper) inTurn(do func(i int) error) error { return parallel.UntilError(h.n, 1, do) }

func (h helper) release(held *recipes.Held, err error) error {
	if err != nil {
		return err
	}
	return held.Release(h.ctx)
}

func (h helper) run(name string) error {
	ctx, c, path, o := h.ctx, h.c, h.path, recipes.LockOptions{}
	switch name {
	case "walk":
		return h.walk()
	case "client":
		return h.inTurn(func(int) error {
			_, _, err := c.Get(ctx, "/app")
			return err
		})
	case "go-zookeeper":
		return h.getWithGoZooKeeper()
	case "Cache":
		return h.fillCache()
	case "Room":
		return h.chat()
	case "Barrier":
		b := recipes.NewBarrier(c, path)
		return h.inTurn(func(int) error { return errors.Join(b.Raise(ctx), b.Lift(ctx), b.Wait(ctx)) })
	case "Counter":
		return h.inTurn(func(int) error {
			_, err := recipes.NewCounter(c, path).Add(ctx, 1)
			return err
		})
	case "DoubleBarrier":
		return h.together(func(int) error {
			b := recipes.NewDoubleBarrier(c, path, h.n, o)
			return errors.Join(b.Enter(ctx), b.Leave(ctx))
		})
	case "Election":
		return h.together(func(int) error { return h.release(recipes.NewElection(c, path, o).Campaign(ctx)) })
	case "Group":
		err := h.together(func(i int) error { return recipes.NewGroup(c, path, strconv.Itoa(i)).Join(ctx) })
		_, listErr := recipes.NewGroup(c, path, "").List(ctx)
		return errors.Join(err, listErr)
	case "Lock":
		return h.together(func(int) error { return h.release(recipes.NewLock(c, path, o).Acquire(ctx)) })
	case "ManyLocks":
		return h.holdMany()
	case "BusyQueue":
		return h.takeTogether()
	case "Shards":
		return h.ownAll()
	case "Update":
		return h.inTurn(func(int) error {
			return recipes.Update(ctx, c, path, func([]byte) ([]byte, error) { return []byte("x"), nil })
		})
	case "RWLock":
		return h.together(func(i int) error {
			l := recipes.NewRWLock(c, path, o)
			return h.release([]*recipes.Lock{l.Read(), l.Write()}[i%2].Acquire(ctx))
		})
	case "Semaphore":
		return h.together(func(int) error { return h.release(recipes.NewSemaphore(c, path, 3, o).Acquire(ctx)) })
	case "Queue":
		q := recipes.NewQueue(c, path)
		if err := h.inTurn(func(int) error { return q.Put(ctx, []byte("x"), 100) }); err != nil {
			return err
		}
		return h.inTurn(func(int) error {
			_, err := q.Take(ctx)
			return err
		})
	case "LockingQueue":
		q := recipes.NewLockingQueue(c, path)
		if err := h.inTurn(func(int) error { return q.Put(ctx, []byte("x"), 100) }); err != nil {
			return err
		}
		return h.inTurn(func(int) error {
			claim, err := q.Take(ctx)
			if err != nil {
				return err
			}
			return claim.Ack(ctx)
		})
	}
	return fmt.Errorf("no helper is called %s", name)
}

// holdMany takes n locks on new paths, and then releases them.
func (h helper) holdMany() error {
	held := make([]*recipes.Held, h.n)
	err := h.inTurn(func(i int) (err error) {
		held[i], err = recipes.NewLock(h.c, fmt.Sprint(h.path, "/", i), recipes.LockOptions{}).Acquire(h.ctx)
		return err
	})
	if err != nil {
		return err
	}
	return h.inTurn(func(i int) error { return held[i].Release(h.ctx) })
}

// takeTogether lets n workers take three entries each from a full queue.
func (h helper) takeTogether() error {
	const each = 3
	q := recipes.NewQueue(h.c, h.path)
	if err := parallel.UntilError(each*h.n, 1, func(int) error { return q.Put(h.ctx, []byte("x"), 100) }); err != nil {
		return err
	}
	return parallel.UntilError(each*h.n, h.n, func(int) error {
		_, err := q.Take(h.ctx)
		return err
	})
}

// ownAll runs an instance until it owns all of n partitions.
func (h helper) ownAll() error {
	ctx, stop := context.WithCancel(h.ctx)
	defer stop()
	var owned atomic.Int64
	err := recipes.NewShards(h.c, h.path, h.n, "").Run(ctx, func(context.Context, int, int64) error {
		if owned.Add(1) == int64(h.n) {
			stop()
		}
		return nil
	})
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// walk is the yardstick: it reads /app level by level, and fetches n facts about each znode, with 256 requests in flight. The facts are
// in turn its children, its data and its ACL. A parent's page shows which znodes have no children, so those are not listed.
func (h helper) walk() error {
	type znode struct {
		path   string
		isLeaf bool
	}
	for level := []znode{{path: "/app"}}; len(level) > 0; {
		children := make([][]znode, len(level))
		err := parallel.UntilError(h.n*len(level), 256, func(request int) (err error) {
			i, fact := request/h.n, request%h.n
			switch z := level[i]; {
			case fact%3 == 1:
				_, _, err = h.c.Get(h.ctx, z.path)
			case fact%3 == 2:
				_, _, err = h.c.GetACL(h.ctx, z.path)
			case !z.isLeaf:
				for child, err := range h.c.AllChildren(h.ctx, z.path, client.PageOptions{Stats: true}) {
					if err != nil {
						return err
					}
					if fact == 0 {
						children[i] = append(children[i], znode{z.path + "/" + child.Name, child.Stat.NumChildren == 0})
					}
				}
			}
			return err
		})
		if err != nil {
			return err
		}
		level = slices.Concat(children...)
	}
	return nil
}

func (h helper) getWithGoZooKeeper() error {
	conn, _, err := zk.Connect(h.options.Servers, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		return err
	}
	defer conn.Close()
	return h.inTurn(func(int) error {
		_, _, err := conn.Get("/app")
		return err
	})
}

func (h helper) fillCache() error {
	cache, ended := recipes.NewCache(h.c, "/app"), make(chan error, 1)
	go func() { ended <- cache.Run(h.ctx, nil) }()
	select {
	case <-cache.Ready():
		return nil
	case err := <-ended:
		return err
	}
}

func (h helper) chat() error {
	var received sync.WaitGroup
	received.Add(h.n)
	dial := func(ctx context.Context) (*client.Client, error) { return client.Dial(ctx, h.options) }
	room, err := recipes.JoinRoom(h.path[1:], "me", dial, recipes.RoomEvents{
		Message: func(recipes.Message) { received.Done() },
		Present: func([]string) {},
		Notice:  func(string) {},
	})
	if err != nil {
		return err
	}
	defer room.Leave()
	err = h.inTurn(func(int) error {
		_, err := room.Send(h.ctx, "hello")
		return err
	})
	if err == nil {
		received.Wait()
	}
	return err
}
