package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// todaysRecipes returns every recipe that writes at a path of the caller's choice.
func todaysRecipes(c *client.Client) []recipe {
	var o recipes.LockOptions
	e := entryPoints{c}
	return []recipe{
		{name: "lock", locks: true, enter: tryAcquireEntry(func(p string) tryAcquirer { return recipes.NewLock(c, p, o) })},
		{name: "reader", locks: true, shared: true, enter: tryAcquireEntry(func(p string) tryAcquirer { return recipes.NewRWLock(c, p, o).Read() })},
		{name: "1 lease", locks: true, leases: 1, enter: tryAcquireEntry(func(p string) tryAcquirer { return recipes.NewSemaphore(c, p, 1, o) })},
		{name: "2 leases", locks: true, leases: 2, shared: true, enter: tryAcquireEntry(func(p string) tryAcquirer { return recipes.NewSemaphore(c, p, 2, o) })},
		{name: "election", locks: true, enter: e.election},
		{name: "group", enter: e.group},
		{name: "queue", enter: e.queue},
		{name: "locking queue", enter: e.lockingQueue},
		{name: "counter", enter: e.counter},
		{name: "barrier", enter: e.barrier},
		{name: "double barrier", enter: e.doubleBarrier},
		{name: "registration", enter: e.registration},
	}
}

// tryAcquirer is a recipe that can be acquired without waiting.
type tryAcquirer interface {
	TryAcquire(context.Context) (*recipes.Held, error)
}

// tryAcquireEntry returns an entry that tries to acquire the recipe at a path.
func tryAcquireEntry(at func(path string) tryAcquirer) entry {
	return func(ctx context.Context, path string) (func() error, error) {
		held, err := at(path).TryAcquire(ctx)
		return func() error { return errors.Join(held.Err(), held.Release(ctx)) }, err
	}
}

// entryPoints has an entry for each recipe that needs more than TryAcquire.
type entryPoints struct{ session *client.Client }

func wantEqual[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s is %v, want %v", what, got, want)
	}
	return nil
}

func (e entryPoints) election(ctx context.Context, path string) (func() error, error) {
	campaign, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	held, err := recipes.NewElection(e.session, path, recipes.LockOptions{Waiting: func(int) { giveUp(recipes.ErrTaken) }}).Campaign(campaign)
	if err != nil {
		return nil, errors.Join(err, context.Cause(campaign))
	}
	return func() error { return held.Release(ctx) }, nil
}

func (e entryPoints) group(ctx context.Context, path string) (func() error, error) {
	g := recipes.NewGroup(e.session, path, "member")
	return func() error {
		members, err := g.List(ctx)
		return errors.Join(err, wantEqual("the number of members", len(members), 1), g.Leave(ctx))
	}, g.Join(ctx)
}

func (e entryPoints) queue(ctx context.Context, path string) (func() error, error) {
	q := recipes.NewQueue(e.session, path)
	return func() error {
		n, lenErr := q.Len(ctx)
		data, err := q.Take(ctx)
		return errors.Join(lenErr, err, wantEqual("the queue's length", n, 1), wantEqual("the entry", string(data), "job"))
	}, q.Put(ctx, []byte("job"), recipes.DefaultPriority)
}

func (e entryPoints) lockingQueue(ctx context.Context, path string) (func() error, error) {
	q := recipes.NewLockingQueue(e.session, path)
	return func() error {
		claim, err := q.Take(ctx)
		if err != nil {
			return err
		}
		return errors.Join(wantEqual("the entry", string(claim.Data), "job"), claim.Ack(ctx))
	}, q.Put(ctx, []byte("job"), recipes.DefaultPriority)
}

func (e entryPoints) counter(ctx context.Context, path string) (func() error, error) {
	counter := recipes.NewCounter(e.session, path)
	_, err := counter.Add(ctx, 7)
	if errors.Is(err, recipes.ErrNotANumber) {
		err = errRefused
	}
	return func() error {
		value, err := counter.Value(ctx)
		return errors.Join(err, wantEqual("the counter", value, 7))
	}, err
}

func (e entryPoints) barrier(ctx context.Context, path string) (func() error, error) {
	b := recipes.NewBarrier(e.session, path)
	return func() error { return errors.Join(b.Lift(ctx), b.Wait(ctx)) }, b.Raise(ctx)
}

func (e entryPoints) doubleBarrier(ctx context.Context, path string) (func() error, error) {
	briefly, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if recipes.NewDoubleBarrier(e.session, path, 2, recipes.LockOptions{}).Enter(briefly) == nil {
		return nil, errors.New("a barrier for two has opened for one")
	}
	b := recipes.NewDoubleBarrier(e.session, path, 1, recipes.LockOptions{})
	return func() error { return b.Leave(ctx) }, b.Enter(ctx)
}

func (e entryPoints) registration(ctx context.Context, at string) (func() error, error) {
	registered, end := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- recipes.Register(registered, e.session, at, []byte(path.Base(at))) }()
	leave := func() error {
		end()
		<-ended
		return nil
	}
	for {
		select {
		case err := <-ended:
			end()
			if errors.Is(err, recipes.ErrTaken) { // by a persistent znode
				err = errRefused
			}
			return nil, err
		case <-time.After(time.Millisecond):
		}
		if stat, _, _ := e.session.Exists(ctx, at); stat.EphemeralOwner != 0 {
			return leave, nil
		}
	}
}
