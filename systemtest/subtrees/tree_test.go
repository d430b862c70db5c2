package subtrees

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

const ownerLogin = "digest:owner:secret"

var owner = &client.Digest{User: "owner", Password: "secret"}

// ownerEntry is what the ACL auth::cdrwa becomes for the owner.
const ownerEntry = "digest:owner:Vj++wdU3sMAbt+g9TyKj1BT+usI=:cdrwa"

const (
	jobsCreated = 12
	firstJob    = 3 // earlier and later ones have been consumed
	lastJob     = 9
)

// plant creates the lived-in tree at root + "/app". Its part "data" has all that mv can move.
func plant(t *testing.T, c *client.Client, root string) {
	t.Helper()
	create := func(path string, data []byte, acl string, o client.CreateOptions) string {
		t.Helper()
		var err error
		if acl != "" {
			o.ACL, err = client.ParseACL(acl)
			require.NoError(t, err)
		}
		created, err := c.Create(t.Context(), root+path, data, o)
		require.NoError(t, err)
		return created
	}
	var plain client.CreateOptions
	for _, path := range []string{
		"", "/app", "/app/zookeeper", "/app/zookeeper/config", "/app/locks", "/app/data", "/app/data/queue",
	} {
		create(path, []byte("text of "+path), "", plain)
	}
	create("/app/data/null", nil, "", plain)
	create("/app/data/empty", []byte{}, "", plain)
	create("/app/data/binary", []byte{0, 0xff, '\n'}, "", plain)
	create("/app/data/box", nil, "", client.CreateOptions{Mode: client.ModeContainer})
	create("/app/data/box/item", []byte("item"), "", plain)
	create("/app/data/token", []byte("token"), "", client.CreateOptions{Mode: client.ModeTTL, TTL: time.Hour})
	create("/app/data/public", []byte("for all to read"), "world:anyone:r,auth::cdrwa", plain)
	create("/app/data/secret", []byte("hunter2"), "auth::cdrwa", plain)
	create("/app/data/secret/key", []byte("hunter3"), "auth::cdrwa", plain)
	create("/app/frozen", []byte("takes no children"), "", plain)
	create("/app/frozen/child", []byte("child"), "", plain)
	_, err := c.SetACL(t.Context(), root+"/app/frozen", []client.ACL{{
		Perms: client.PermRead | client.PermDelete | client.PermAdmin,
		ID:    client.OpenACL()[0].ID,
	}}, client.AnyVersion)
	require.NoError(t, err)
	for i := range jobsCreated {
		job := create("/app/data/queue/job-", []byte("work"), "", client.CreateOptions{Mode: client.ModePersistentSequential})
		if i < firstJob || i > lastJob {
			require.NoError(t, c.Delete(t.Context(), job, client.AnyVersion))
		}
	}
	create("/app/locks/held", nil, "", client.CreateOptions{Mode: client.ModeEphemeral})
	quota := "/zookeeper/quota" + root + "/app/data/queue"
	require.NoError(t, c.EnsurePath(t.Context(), quota+"/zookeeper_stats"))
	_, err = c.Create(t.Context(), quota+"/zookeeper_limits", []byte("count=100,bytes=-1"), plain)
	require.NoError(t, err)
}

// takeLocks creates and deletes ephemeral znodes below dir until the test ends.
func takeLocks(t testing.TB, c *client.Client, dir string, pause time.Duration) {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			// A command may have deleted the parent, and the server may be restarting.
			lock, err := c.Create(ctx, dir+"/lock-", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
			if err == nil {
				_ = c.Delete(ctx, lock, client.AnyVersion)
			}
			time.Sleep(pause)
		}
	})
	t.Cleanup(func() {
		stop()
		running.Wait()
	})
}

// znode is what a copy must keep.
type znode struct {
	Data    []byte
	ACL     string
	Kind    string
	Counter int32
}

// picture has the persistent znodes of a subtree, by their paths below its top, which is "".
type picture map[string]znode

// look reads a subtree with the plain library, and not with the code of the commands.
func look(t *testing.T, c *client.Client, top string) picture {
	t.Helper()
	p := picture{}
	for todo := []string{""}; len(todo) > 0; todo = todo[1:] {
		relative := todo[0]
		if strings.HasPrefix(path.Base(relative), "lock-") {
			continue
		}
		data, stat, err := c.Get(t.Context(), top+relative)
		if errors.Is(err, client.ErrNoNode) || err == nil && stat.EphemeralOwner != 0 {
			continue
		}
		require.NoError(t, err)
		acl, _, err := c.GetACL(t.Context(), top+relative)
		if errors.Is(err, client.ErrNoNode) { // a killed command's last write may arrive late
			continue
		}
		require.NoError(t, err)
		z := znode{Data: data, ACL: aclText(acl), Counter: (stat.Cversion + stat.NumChildren) / 2}
		mode, ttl, err := c.Kind(t.Context(), top+relative)
		if !errors.Is(err, client.ErrUnsupported) && !errors.Is(err, client.ErrNoNode) {
			require.NoError(t, err)
			z.Kind = fmt.Sprint(mode, ttl)
		}
		if path.Base(relative) == "locks" { // it changes all the time
			z.Counter = 0
		}
		p[relative] = z
		names, err := c.Children(t.Context(), top+relative)
		if !errors.Is(err, client.ErrNoNode) {
			require.NoError(t, err)
		}
		for _, name := range names {
			todo = append(todo, relative+"/"+name)
		}
	}
	return p
}

func aclText(acl []client.ACL) string {
	var entries []string
	for _, entry := range acl {
		entries = append(entries, entry.String())
	}
	return strings.Join(entries, ",")
}

// paths returns the sorted paths, each after a prefix.
func (p picture) paths(prefix string) (all []string) {
	for _, relative := range slices.Sorted(maps.Keys(p)) {
		all = append(all, prefix+relative)
	}
	return all
}

// without returns the picture without some subtrees.
func (p picture) without(tops ...string) picture {
	rest := maps.Clone(p)
	for _, top := range tops {
		maps.DeleteFunc(rest, func(path string, _ znode) bool { return path == top || strings.HasPrefix(path, top+"/") })
	}
	return rest
}

// exported returns what an export keeps: neither kinds nor counters.
func (p picture) exported() picture {
	kept := picture{}
	for path, z := range p {
		kept[path] = znode{Data: z.Data, ACL: z.ACL}
	}
	return kept
}
