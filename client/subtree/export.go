package subtree

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// Export calls fn for each node of the subtree at root, parents first. It calls the function 'denied' for nodes that
// the client may not read, and leaves out what is below them.
func Export(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) error {
	return export(ctx, zk, root, denied, func(n *exported) error {
		if n.ephemeral {
			return nil
		}
		return fn(&n.Node)
	})
}

// ExportWithWarning is Export, and also returns a warning for people if an import will set sequence counters back, or
// will store hidden digests. Otherwise the warning is "".
func ExportWithWarning(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) (string, error) {
	gaps, err := ExportWithGaps(ctx, zk, root, fn, denied)
	return strings.TrimSpace(gaps.Digests + "\n" + gaps.Counters), err
}

// Gaps are messages for people about what an export lacks. Each is "" if it does not apply.
type Gaps struct {
	Digests    string // the servers have hidden password hashes, so an import locks their users out
	Counters   string // an import will set sequence counters back
	Ephemerals string // ephemeral nodes are left out on purpose
}

// ExportWithGaps is Export, and also returns what the export lacks.
func ExportWithGaps(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) (Gaps, error) {
	counters := newSetbacks(root)
	var hidden hiddenDigests
	var ephemerals wording.Paths
	err := export(ctx, zk, root, denied, func(n *exported) error {
		if n.ephemeral {
			ephemerals.Add(join(root, n.Path))
			return nil
		}
		counters.record(&n.Node, n.nextNumber)
		hidden.record(join(root, n.Path), n.acl)
		return fn(&n.Node)
	})
	if err != nil {
		return Gaps{}, err
	}
	gaps := Gaps{Counters: counters.warning(), Ephemerals: describeEphemerals(&ephemerals)}
	if hidden.paths.Len() > 0 {
		gaps.Digests = fmt.Sprintf("%s, so an import of this export locks their users out; %s", hidden.problem(), hidden.advice())
	}
	return gaps, nil
}

// exported is a Node, plus the facts that the export needs while it runs, but does not write to the node's line.
type exported struct {
	Node
	ephemeral  bool
	acl        []client.ACL
	nextNumber int64 // the number of its next sequential child
	children   []string
}

func export(ctx context.Context, zk *client.Client, root string, denied func(path string), fn func(*exported) error) error {
	read := func(path string) (*exported, error) { return readExported(ctx, zk, root, path) }
	return parallel.Levels([]string{"/"}, concurrencyMax, read, func(path string, n *exported, err error) (children []string, _ error) {
		switch {
		case errors.Is(err, client.ErrNoAuth) && path != "/":
			denied(path)
			return nil, nil
		case errors.Is(err, client.ErrNoNode) && path != "/": // it was deleted before or while it was read
			return nil, nil
		case err != nil:
			return nil, err
		}
		for _, name := range n.children {
			child := strings.TrimSuffix(path, "/") + "/" + name
			if realPath(zk, join(root, child)) != systemPath {
				children = append(children, child)
			}
		}
		return children, fn(n)
	})
}

func readExported(ctx context.Context, zk *client.Client, root, path string) (*exported, error) {
	full := join(root, path)
	z, err := Reader{Client: zk}.Read(ctx, full)
	if err != nil {
		return nil, err
	}
	n := &exported{
		Node:       Node{Path: path},
		ephemeral:  z.Mode == client.ModeEphemeral,
		acl:        z.ACL,
		nextNumber: z.Counter(),
	}
	switch {
	case z.Data == nil:
	case utf8.Valid(z.Data):
		n.Text = new(string(z.Data))
	default:
		n.Bytes = z.Data
	}
	if !isOpen(z.ACL) {
		for _, a := range z.ACL {
			n.ACL = append(n.ACL, a.String())
		}
	}
	if z.Stat.NumChildren == 0 {
		return n, nil
	}
	n.children, _, err = zk.ListAll(ctx, full)
	if err != nil || !hasNumberFarAbove(n.children, z.Counter()) {
		return n, err
	}
	stat, found, err := zk.Exists(ctx, full) // sequential children may have been created since the first read
	if counter := counterOf(&stat); found && hasNumberFarAbove(n.children, counter) {
		n.Counter = &counter
	}
	return n, err
}
