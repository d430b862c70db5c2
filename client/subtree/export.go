package subtree

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Gaps are messages for people about what an export lacks. Each is "" if it does not apply.
type Gaps struct {
	Digests    string // the servers have hidden password hashes, so an import locks their users out
	Ephemerals string // ephemeral nodes are left out on purpose
	Containers string // they become ordinary nodes; ZooKeeper does not tell which nodes are containers, or have a TTL
	Quotas     string // they are stored in /zookeeper
}

// ExportWithGaps calls fn for each node of the subtree at root, parents first, and returns what the export lacks. It calls the
// function 'denied' for nodes that the client may not read, and leaves out what is below them.
func ExportWithGaps(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) (Gaps, error) {
	var hidden hiddenDigests
	var ephemerals wording.Paths
	var kinds lostContainers
	err := export(ctx, zk, root, true, denied, func(n *exported) error {
		if n.ephemeral {
			ephemerals.Add(join(root, n.Path))
			return nil
		}
		hidden.record(join(root, n.Path), n.acl)
		kinds.record(root, n)
		return fn(&n.Node)
	})
	if err != nil {
		return Gaps{}, err
	}
	gaps := Gaps{Ephemerals: describeEphemerals(&ephemerals), Quotas: describeQuotas(ctx, zk, root)}
	gaps.Containers = kinds.describe()
	if hidden.paths.Len() > 0 {
		gaps.Digests = fmt.Sprintf("%s, so an import of this export locks their users out; %s", hidden.problem(), hidden.advice())
	}
	return gaps, nil
}

// exported is a Node, plus the facts that the export needs while it runs, but does not write to the node's line.
type exported struct {
	Node
	ephemeral bool
	acl       []client.ACL
	stat      client.Stat
	children  []string // their paths

	mode       client.CreateMode            // known only for the top, and where the stat shows it
	childModes map[string]client.CreateMode // of the containers and the nodes with a TTL, by their names
}

// export is the walk of a subtree that exports, comparisons with a file, and pruning share. With withKinds, it also asks
// which nodes are containers or have a TTL.
func export(ctx context.Context, zk *client.Client, root string, withKinds bool, denied func(path string), fn func(*exported) error) error {
	protectedParents := map[string]bool{}
	var withTTL sync.Map // the paths that their parents' lists show with a TTL, which takes another request to read
	read := func(path string, budget *parallel.Budget) (*exported, []string, error) {
		_, hasTTL := withTTL.Load(path)
		n, err := readExported(ctx, Reader{Client: zk, Kinds: hasTTL || withKinds && path == "/"}, root, path, withKinds, budget)
		if err != nil {
			return nil, nil, err
		}
		for name, mode := range n.childModes {
			if mode == client.ModeTTL {
				withTTL.Store(zpath.Child(path, name), nil)
			}
		}
		return n, n.children, nil
	}
	visit := func(path string, n *exported, err error) error {
		withTTL.Delete(path)
		switch {
		case errors.Is(err, client.ErrNoAuth) && path != "/":
			denied(path)
			return nil
		case errors.Is(err, client.ErrNoNode) && path != "/": // it was deleted before or while it was read
			return nil
		case err != nil:
			return err
		}
		if !isOpen(n.acl) && len(n.children) > 0 {
			protectedParents[path] = true
		}
		if !isOpen(n.acl) || protectedParents[wire.Parent(path)] {
			n.ACL = formatACL(n.acl)
		}
		return fn(n)
	}
	return parallel.Walk[string, *exported]{Read: read, Visit: visit}.Run("/")
}

func readExported(ctx context.Context, r Reader, root, path string, withKinds bool, budget *parallel.Budget) (*exported, error) {
	zk, full := r.Client, join(root, path)
	z, err := r.ReadWithin(ctx, full, budget.Reserve)
	if err != nil {
		return nil, err
	}
	n := &exported{Path: path, TTLMs: z.TTL.Milliseconds(), ephemeral: z.Mode == client.ModeEphemeral, acl: z.ACL, stat: z.Stat, mode: z.Mode}
	switch {
	case z.Data == nil:
	case utf8.Valid(z.Data):
		n.Text = new(string(z.Data))
	default:
		n.Bytes = z.Data
	}
	var names []string
	if z.Stat.NumChildren > 0 {
		if names, n.childModes, err = listChildren(ctx, zk, full, withKinds); err != nil {
			return nil, err
		}
	}
	highest := int64(-1) // of the numbers in the names
	for _, name := range names {
		child := zpath.Child(path, name)
		if realPath(zk, join(root, child)) != systemPath {
			n.children = append(n.children, child)
		}
		if number, ok := sequenceOf(name); ok {
			highest = max(highest, number)
		}
	}
	counter := z.Counter()
	if highest >= counter { // sequential children may have been created since the first read
		stat, _, err := zk.Exists(ctx, full)
		if err != nil {
			return nil, err
		}
		counter = max(counter, counterOf(&stat))
	}
	if highest >= 0 || counter > int64(len(n.children)) {
		n.Counter = &counter
	}
	return n, nil
}

// listChildren returns the names of a node's children, and their kinds if those are wanted and the server tells them.
func listChildren(ctx context.Context, zk *client.Client, path string, withKinds bool) ([]string, map[string]client.CreateMode, error) {
	if withKinds {
		if names, modes, err := zk.ListAllWithKinds(ctx, path); !errors.Is(err, client.ErrUnsupported) {
			return names, modes, err
		}
	}
	names, _, err := zk.ListAll(ctx, path)
	return names, nil, err
}
