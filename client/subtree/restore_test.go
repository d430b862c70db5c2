package subtree_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

type fixture struct {
	*testing.T
	zk *client.Client
}

func start(t *testing.T) fixture {
	zk, err := client.Dial(t.Context(), client.Options{Servers: []string{embedded.Start(t)}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = zk.Close(t.Context()) })
	return fixture{t, zk}
}

func (f fixture) create(path, data string, mode client.CreateMode) string {
	f.Helper()
	created, err := f.zk.Create(f.Context(), path, []byte(data), client.CreateOptions{Mode: mode, Parents: true})
	require.NoError(f, err)
	return created
}

func (f fixture) export(root string) string {
	f.Helper()
	var b bytes.Buffer
	_, err := subtree.ExportWithGaps(f.Context(), f.zk, root, func(n *subtree.Node) error { return json.NewEncoder(&b).Encode(n) }, func(string) {})
	require.NoError(f, err)
	return b.String()
}

// restore returns what was done, sorted.
func (f fixture) restore(root string, dryRun bool, nodes ...wire.MirrorNode) string {
	f.Helper()
	saved, err := subtree.Save(func(yield func(*wire.MirrorNode) bool) {
		for _, n := range nodes {
			if n.ACL.Len() == 0 {
				n.ACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))
			}
			yield(&n)
		}
	}, root)
	require.NoError(f, err)
	var actions []string
	require.NoError(f, saved.Restore(f.Context(), f.zk, dryRun, func(a subtree.Action, path string) { actions = append(actions, fmt.Sprint(a, " ", path)) }))
	slices.Sort(actions)
	return strings.Join(actions, ", ")
}

func node(path, data string, counter int64) wire.MirrorNode {
	return wire.MirrorNode{Path: []byte(path), Data: []byte(data), Created: counter}
}

func TestRestore(t *testing.T) {
	f := start(t)
	f.create("/apple", "untouched", client.ModePersistent)
	f.create("/app/config", "bad", client.ModePersistent)
	f.create("/app/new/deep", "", client.ModePersistent)
	f.create("/app/lock/holder", "", client.ModeEphemeral)
	f.create("/app/leader", "live", client.ModeEphemeral)
	_, _, changed, err := f.zk.GetW(t.Context(), "/app/config")
	require.NoError(t, err)
	config, owned := node("/app/config", "good", 0), node("/app/owned", "", 0)
	config.ACL, owned.Kind = wire.NewACLs(wire.WorldAnyone(wire.PermRead|wire.PermAdmin)), wire.NodeEphemeral
	nodes := []wire.MirrorNode{node("/", "root", 2), node("/app", "", 4), config, node("/app/leader", "old", 1), node("/app/leader/x", "", 0), owned,
		node("/app/queue", "", 5000), node("/app/queue/job-0000004990", "a", 0), node("/app/queue/job-0000004991", "b", 0),
		node("/app/used", "", 900_000_000), node("/apple", "old", 0), node("/other", "", 0)}
	const kept = "keep /app/leader, keep /app/lock, keep /app/lock/holder"
	const want = "counter /app/used, create /app/queue, create /app/queue/job-0000004990, create /app/queue/job-0000004991, create /app/used, " +
		"delete /app/new, delete /app/new/deep, " + kept + ", set /app/config, setAcl /app/config"
	before := f.export("/")
	if got := f.restore("/app", true, nodes...); got != want || f.export("/") != before {
		t.Errorf("a dry run: %s\nleaves %s", got, f.export("/"))
	}
	if got := f.restore("/app", false, nodes...); got != want {
		t.Errorf("did: %s", got)
	}
	if e := <-changed; e.Type != wire.EventNodeDataChanged {
		t.Errorf("the watch got %+v", e)
	}
	if got := f.restore("/app", false, nodes...); got != "counter /app/used, "+kept {
		t.Errorf("a second run did: %s", got)
	}
	if all := f.export("/"); !strings.Contains(all, "untouched") || strings.Contains(all, "/other") || strings.Contains(all, "root") {
		t.Errorf("the rest of the tree has changed: %s", all)
	}
	if next := f.create("/app/queue/job-", "", client.ModePersistentSequential); next != "/app/queue/job-0000005000" {
		t.Errorf("the queue goes on with %s", next)
	}
}

func TestRestoreCreatesParents(t *testing.T) {
	f := start(t)
	nodes := []wire.MirrorNode{node("/", "", 1), node("/a", "", 900), node("/a/other", "", 0), node("/a/n-0000000700", "", 1000)}
	for i := range 600 {
		nodes = append(nodes, node(fmt.Sprintf("/a/n-0000000700/%010d", 400+i), "", 0))
	}
	if got := f.restore("/a/n-0000000700", false, nodes...); strings.Count(got, "create") != 602 {
		t.Errorf("did: %s", got)
	}
	for prefix, last := range map[string]string{"/a/n-": "0000000700", "/a/n-0000000700/": "0000000999"} {
		if next := f.create(prefix, "", client.ModePersistentSequential); next <= prefix+last {
			t.Errorf("%s comes after %s", next, last)
		}
	}
}

// TestRestoreWhileOtherClientsWrite changes the tree between what Restore reads and what it writes.
func TestRestoreWhileOtherClientsWrite(t *testing.T) {
	f := start(t)
	f.create("/app/extra", "", client.ModePersistent)
	f.create("/app/gone", "bad", client.ModePersistent)
	f.create("/app/z", "", client.ModeEphemeral)
	nodes := []wire.MirrorNode{node("/", "", 0), node("/app", "", 0), node("/app/back", "good", 0), node("/app/gone", "good", 0), node("/app/z", "", 0)}
	saved, err := subtree.Save(func(yield func(*wire.MirrorNode) bool) {
		for _, n := range nodes {
			n.ACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))
			yield(&n)
		}
	}, "/app")
	require.NoError(t, err)
	actions := map[string]subtree.Action{}
	err = saved.Restore(t.Context(), f.zk, false, func(a subtree.Action, path string) {
		if actions[path] = a; path == "/app/z" { // the other writes still wait
			f.create("/app/back", "bad", client.ModePersistent)
			assert.NoError(t, f.zk.Delete(t.Context(), "/app/gone", client.AnyVersion))
		}
	})
	want := map[string]subtree.Action{"/app/back": subtree.Created, "/app/gone": subtree.Created, "/app/z": subtree.Kept, "/app/extra": subtree.Deleted}
	if all := f.export("/app"); err != nil || !maps.Equal(actions, want) || strings.Count(all, "good") != 2 {
		t.Errorf("did %v, %v; the tree has %s", actions, err, all)
	}
}

func TestImportedQueueContinuesItsSequence(t *testing.T) {
	f := start(t)
	const export = `{"path":"/"} {"path":"/q"} {"path":"/q/job-0000000003"} {"path":"/q/job-0000000007"}
		{"path":"/times"} {"path":"/times/at-1790000000"} {"path":"/ids"} {"path":"/ids/0500000000"}`
	im := subtree.Import{Client: f.zk, Root: "/app"}
	err := im.CompareBatches(t.Context(), strings.NewReader(export), func(changes []*subtree.Change) error {
		_, err := subtree.Apply(t.Context(), f.zk, changes)
		return err
	})
	require.NoError(t, err)
	var warnings []error
	require.NoError(t, im.Counters.Raise(t.Context(), f.zk, func(err error) { warnings = append(warnings, err) }))
	if len(warnings) != 1 || !strings.Contains(warnings[0].Error(), "/app/ids") {
		t.Errorf("warnings: %v", warnings)
	}
	if next := f.create("/app/q/job-", "", client.ModePersistentSequential); next != "/app/q/job-0000000008" {
		t.Errorf("the queue goes on with %s", next)
	}
}

func TestRestoreSkipsOnlyWhatAStatProvesUnchanged(t *testing.T) {
	f := start(t)
	readOnly := []client.ACL{wire.WorldAnyone(wire.PermRead | wire.PermAdmin)}
	nodes := []wire.MirrorNode{node("/", "", 1)}
	// Each saved node has the Stat of the current one, apart from what the function changes.
	save := func(path, data string, change func(*wire.MirrorNode)) {
		stat, _, err := f.zk.Exists(t.Context(), path)
		require.NoError(t, err)
		n := node(path, data, 0)
		n.Czxid, n.Ctime, n.Mzxid, n.Mtime, n.Version, n.Aversion = stat.Czxid, stat.Ctime, stat.Mzxid, stat.Mtime, stat.Version, stat.Aversion
		change(&n)
		nodes = append(nodes, n)
	}
	for name := range strings.FieldsSeq("unread acl other-acl rolled-back inner/extra emptied") {
		f.create("/app/"+name, "new", client.ModePersistent)
	}
	for _, name := range []string{"acl", "other-acl"} {
		_, err := f.zk.SetACL(t.Context(), "/app/"+name, readOnly, client.AnyVersion)
		require.NoError(t, err)
	}
	same := func(*wire.MirrorNode) {}
	save("/app", "", same)
	save("/app/unread", "old", same) // no real history has this difference, so it shows that the node is not read
	save("/app/acl", "new", func(n *wire.MirrorNode) { n.Aversion = 0 })
	save("/app/other-acl", "new", same) // another history has changed the ACL as often
	save("/app/rolled-back", "old", func(n *wire.MirrorNode) { n.Mtime-- })
	save("/app/inner", "", same)
	save("/app/emptied", "new", same)
	nodes = append(nodes, node("/app/emptied/child", "", 0))
	got := strings.Split(f.restore("/app", true, nodes...), ", ")
	assert.Subset(t, got, []string{"create /app/emptied/child", "delete /app/inner/extra", "set /app/rolled-back",
		"setAcl /app/acl", "setAcl /app/other-acl"})
	assert.NotContains(t, got, "set /app/unread")
}
