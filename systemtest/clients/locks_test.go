package clients

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestCuratorTakesTurnsWithOurLocks runs Curator's locks and elections on one path with ours.
func TestCuratorTakesTurnsWithOurLocks(t *testing.T) {
	c := processes.New(t, 1)
	k := c.Connect(t)
	acquire := func(ctx context.Context, kind string, o recipes.LockOptions) (*recipes.Held, error) {
		return map[string]func(context.Context) (*recipes.Held, error){
			"lock": recipes.NewLock(k, "/l", o).Acquire, "election": recipes.NewElection(k, "/l", o).Campaign,
			"reader": recipes.NewRWLock(k, "/l", o).Read().Acquire, "writer": recipes.NewRWLock(k, "/l", o).Write().Acquire,
		}[kind](ctx)
	}
	var held *recipes.Held
	var err error
	serve(t, command(t, "java", java(compile(t, "CuratorLocks.java"), "CuratorLocks", c.Addresses()[0])...), map[string]func(string){
		"hold": func(kind string) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if held, err = acquire(ctx, kind, recipes.LockOptions{}); err != nil {
				t.Fatal(kind, err)
			}
		},
		"release": func(string) {
			require.NoError(t, held.Release(t.Context()))
		},
		"refused": func(kind string) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if _, err := acquire(ctx, kind, recipes.LockOptions{Waiting: func(int) { cancel() }}); !errors.Is(err, context.Canceled) {
				t.Fatalf("%s: got %v while Curator holds the lock", kind, err)
			}
		},
	})
}

// TestGoZooKeeperTakesTurnsWithOurLocks: go-zookeeper fails at any name that it cannot read.
func TestGoZooKeeperTakesTurnsWithOurLocks(t *testing.T) {
	c := processes.New(t, 1)
	k := c.Connect(t)
	conn, _, err := zk.Connect(c.Addresses(), 30*time.Second, zk.WithLogger(silent))
	require.NoError(t, err)
	defer conn.Close()
	ours, theirs := recipes.NewRWLock(k, "/l", recipes.LockOptions{}).Write(), zk.NewLock(conn, "/l", zk.WorldACL(zk.PermAll))
	held, err := ours.Acquire(t.Context())
	require.NoError(t, err)
	locked := make(chan error, 1)
	go func() { locked <- theirs.Lock() }()
	processes.Eventually(t, "go-zookeeper has queued", func() bool {
		names, _ := ours.Contenders(t.Context())
		return len(names) == 2
	})
	select {
	case err := <-locked:
		t.Fatal("go-zookeeper did not wait:", err)
	case <-time.After(100 * time.Millisecond):
	}
	require.NoError(t, errors.Join(held.Release(t.Context()), <-locked))
	if _, err := ours.TryAcquire(t.Context()); !errors.Is(err, recipes.ErrTaken) {
		t.Errorf("got %v while go-zookeeper holds the lock", err)
	}
	require.NoError(t, theirs.Unlock())
}
