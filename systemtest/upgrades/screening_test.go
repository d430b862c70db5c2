package upgrades_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestScreeningBesideAnOldServer: a write that a new leader checks before proposing it has the same outcome on an old follower,
// for that follower's clients, and when the log is replayed.
func TestScreeningBesideAnOldServer(t *testing.T) {
	t.Parallel()
	released, ctx := releases.Program(t, "0.2.0"), t.Context()
	specs := processes.Loopback(t, 3)
	specs[0].Settings = "# the old version does not know the limit\n"
	cluster := processes.Prepare(t, specs, "")
	cluster.Configure("tree_bytes_max = 1000000\n")
	cluster.StartAll()
	to := migration.NewCopier(ctx, func(ctx context.Context) (*client.Client, error) {
		return client.Dial(ctx, client.Options{Servers: cluster.Addresses(), Operator: true})
	})
	defer to.Close()
	counter := wire.MirrorNode{Path: []byte("/counter"), Version: -3, ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
	require.NoError(t, errors.Join(to.Begin(), to.Node(&counter), to.Copied(1), to.TakeOver(1)))
	old := cluster.Servers[0]
	replace(t, cluster, old, released)
	processes.Eventually(t, "a new server leads", func() bool {
		if cluster.AwaitLeader() == old {
			cluster.Restart(old)
		}
		return cluster.AwaitLeader() != old
	})

	session := processes.Connect(t, client.Options{Servers: []string{old.Client}, SessionTimeout: timeout})
	var versions []int32
	for range 3 {
		stat, err := session.Set(ctx, "/counter", nil, -1)
		require.NoError(t, err)
		versions = append(versions, stat.Version)
	}
	if want := []int32{-2, 1, 2}; !slices.Equal(versions, want) {
		t.Errorf("the versions are %d, want %d", versions, want)
	}
	var paths []string
	var err error
	for err == nil && len(paths) < 20 {
		var path string
		path, err = session.Create(ctx, "/n-", make([]byte, 100_000), client.CreateOptions{Mode: client.ModePersistentSequential})
		paths = append(paths, path)
	}
	if !errors.Is(err, client.ErrMarshalling) || len(paths) != 10 {
		t.Fatalf("create %d of 100 KB in a tree of 1 MB: %v", len(paths), err)
	}

	// The tree opens although it is far beyond the limit now, and can shrink.
	cluster.Settle()
	processes.KillTogether(cluster.Servers...)
	cluster.Start(old)
	cluster.Program = processes.Binary
	cluster.Configure("tree_bytes_max = 100000\n")
	cluster.StartAll()
	require.NoError(t, cluster.Connect(t).Delete(ctx, paths[0], -1))
	cluster.Settle()
	for _, s := range cluster.Servers {
		session := processes.Connect(t, client.Options{Servers: []string{s.Client}})
		children, _ := session.Children(ctx, "/")
		if _, stat, err := session.Get(ctx, "/counter"); err != nil || stat.Version != 2 || len(children) != 2+8 {
			t.Errorf("server %d has version %d and the znodes %q: %v", s.ID, stat.Version, children, err)
		}
	}
}
