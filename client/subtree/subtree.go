// Package subtree exports a subtree as a list of nodes, and compares such a list with a tree before
// changing it. 'zabkeeper export', 'zabkeeper import' and the web page use it, with any ZooKeeper.
// It also restores a subtree from a backup; see Saved.
//
// An export is not a snapshot: each node is read at a slightly different time. Ephemeral nodes and
// /zookeeper are left out.
package subtree

import (
	"context"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// Node is an exported node. In a file, each has a line of JSON. A node with neither Text nor Bytes has no data, which clients can
// tell from empty data.
type Node struct {
	Path  string   `json:"path"`            // relative to the exported node, which is "/"
	Text  *string  `json:"text,omitempty"`  // the data, if it is text
	Bytes []byte   `json:"bytes,omitempty"` // the data in base64, if it is not
	ACL   []string `json:"acl,omitempty"`   // scheme:id:perms; empty means world:anyone:cdrwa
	// Counter is the number that the next sequential child would get. It is only set if a child's name ends with a far higher
	// number, and so cannot be sequential: versions before 0.7.0 refuse a line with this field.
	Counter *int64 `json:"counter,omitempty"`
}

// ErrInput says that what Compare reads is not an export.
var ErrInput = errors.New("this is not an exported node")

// concurrencyMax is how many nodes are read at a time.
const concurrencyMax = 64

// Export calls fn for each node of the subtree at root, parents first. It calls denied for nodes
// that the client may not read, and leaves out what is below them.
func Export(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) error {
	return export(ctx, zk, root, func(n *exported) error { return fn(&n.Node) }, denied)
}

// ExportWithWarning is Export, and also returns a warning for people if an import will set sequence counters back; otherwise "".
func ExportWithWarning(ctx context.Context, zk *client.Client, root string, fn func(*Node) error, denied func(path string)) (string, error) {
	counters := newSetbacks(root)
	err := export(ctx, zk, root, func(n *exported) error {
		counters.record(&n.Node, n.nextNumber)
		return fn(&n.Node)
	}, denied)
	if err != nil {
		return "", err
	}
	return counters.warning(), nil
}

// exported is a node with the number that its next sequential child would get.
type exported struct {
	Node
	nextNumber int64
}

func export(ctx context.Context, zk *client.Client, root string, fn func(*exported) error, denied func(path string)) error {
	for level := []string{"/"}; len(level) > 0; {
		var next []string
		for batch := range slices.Chunk(level, concurrencyMax) {
			nodes := make([]*exported, len(batch))
			names := make([][]string, len(batch))
			errs := make([]error, len(batch))
			parallel.For(len(batch), concurrencyMax, func(i int) { nodes[i], names[i], errs[i] = read(ctx, zk, root, batch[i]) })
			for i, path := range batch {
				switch {
				case errors.Is(errs[i], client.ErrNoAuth) && path != "/":
					denied(path)
					continue
				case errors.Is(errs[i], client.ErrNoNode) && path != "/": // it was deleted before or while it was read
					continue
				case errs[i] != nil:
					return errs[i]
				case nodes[i] == nil:
					continue
				}
				if err := fn(nodes[i]); err != nil {
					return err
				}
				for _, name := range names[i] {
					child := strings.TrimSuffix(path, "/") + "/" + name
					if join(root, child) != systemPath {
						next = append(next, child)
					}
				}
			}
		}
		level = next
	}
	return nil
}

// join returns the path of an exported node in the tree.
func join(root, path string) string {
	if path == "/" {
		return root
	}
	return strings.TrimSuffix(root, "/") + path
}

// read returns a node and the names of its children, or nil if it is ephemeral.
func read(ctx context.Context, zk *client.Client, root, path string) (*exported, []string, error) {
	full := join(root, path)
	data, stat, err := zk.Get(ctx, full)
	if err != nil || stat.EphemeralOwner != 0 {
		return nil, nil, err
	}
	n := &exported{Node: Node{Path: path}, nextNumber: counterOf(&stat)}
	switch {
	case data == nil:
	case utf8.Valid(data):
		n.Text = new(string(data))
	default:
		n.Bytes = data
	}
	acl, _, err := zk.GetACL(ctx, full)
	if err != nil {
		return nil, nil, err
	}
	if len(acl) != 1 || acl[0] != client.OpenACL()[0] {
		for _, a := range acl {
			n.ACL = append(n.ACL, a.String())
		}
	}
	if stat.NumChildren == 0 {
		return n, nil, nil
	}
	names, _, err := zk.ListAll(ctx, full)
	if err != nil || !hasNumberFarAbove(names, counterOf(&stat)) {
		return n, names, err
	}
	stat, found, err := zk.Exists(ctx, full) // sequential children may have been created since the first read
	if counter := counterOf(&stat); found && hasNumberFarAbove(names, counter) {
		n.Counter = &counter
	}
	return n, names, err
}
