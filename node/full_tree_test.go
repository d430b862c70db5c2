package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// TestRecipesWorkInAFullTree: a queue's backlog has filled the tree, and no parent of any recipe exists yet.
func TestRecipesWorkInAFullTree(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) { o.TreeBytesMax = 1 << 20 })
	c.awaitServing()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	must := func(what string, err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
	session, err := client.Dial(ctx, client.Options{Servers: c.addresses(), SessionTimeout: 30 * time.Second})
	must("dial", err)
	defer session.Close(ctx)

	queue := recipes.NewQueue(session, "/jobs")
	for _, size := range []int{50_000, 5000, 500, 0} {
		for err = nil; err == nil; {
			err = queue.Put(ctx, make([]byte, size), recipes.DefaultPriority)
		}
		if !errors.Is(err, client.ErrQuotaExceeded) {
			t.Fatalf("the last put: %v", err)
		}
	}
	_, err = session.DeleteRecursive(ctx, "/jobs-__once__", client.AnyVersion, 0) // as servers do after a minute
	must("delete the container of the markers", err)

	held, err := recipes.NewLock(session, "/locks/of/ours", recipes.LockOptions{}).Acquire(ctx)
	must("lock", err)
	must("release", held.Release(ctx))
	must("go-zookeeper's lock", zk.NewLock(c.connect(), "/others/lock", zk.WorldACL(zk.PermAll)).Lock())

	_, _, created, err := session.ExistsW(ctx, "/services/mailer/a")
	must("watch", err)
	registered := make(chan error, 1)
	go func() { registered <- recipes.Register(ctx, session, "/services/mailer/a", make([]byte, 1000)) }()
	select {
	case <-created:
	case err := <-registered:
		t.Fatalf("register: %v", err)
	}

	_, err = queue.Take(ctx)
	must("take", err)
	must("put after the take", queue.Put(ctx, make([]byte, 5000), recipes.DefaultPriority))
}

func TestOnlyATreeFromAnEarlierVersionRaisesTheDefault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name                                 string
		treeMB, memoryMB, defaultMB, limitMB int64
	}{
		{"small", 1, 1024, 384, 384},
		{"full, with all reserves used", 432, 1024, 384, 384},
		{"larger", 440, 1024, 384, 660},
		{"near the memory", 700, 1024, 384, 768},
		{"within the default of a small server", 80, 256, 80, 80},
		{"from 0.4.0 on a small server", 81, 256, 80, 96},
		{"filled under 0.4.0 on a small server", 108, 256, 80, 96},
		{"unknown memory", 700, 0, 0, 0},
	} {
		limit := limitForLargeTree(c.treeMB<<20, c.defaultMB<<20, c.memoryMB<<20)
		if limit != c.limitMB<<20 {
			t.Errorf("%s: the limit is %d MiB, want %d", c.name, limit>>20, c.limitMB)
		}
	}
}
