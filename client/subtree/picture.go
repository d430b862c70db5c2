package subtree

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Picture is a subtree in memory, as a file or a cluster has it. Like an export, it lacks ephemeral nodes and
// /zookeeper.
type Picture struct {
	nodes   map[string]*input
	outline *outline        // nil for a cluster
	denied  map[string]bool // the client may not read these nodes
}

// ReadPicture reads a file with the checks of an import.
func ReadPicture(in io.Reader) (*Picture, error) { return readPicture(newReader(in)) }

// ReadPictureStrictly is ReadPicture with the checks of Import.Strict. It also refuses a child that comes before its
// parent, which an import can create only if that parent happens to exist.
func ReadPictureStrictly(in io.Reader) (*Picture, error) {
	r := newReader(in)
	r.strict = newStrictCheck()
	r.strict.firstBelow = map[uint64]int{}
	return readPicture(r)
}

func readPicture(r *reader) (*Picture, error) {
	p := &Picture{nodes: map[string]*input{}, outline: newOutline()}
	for {
		n, err := r.node()
		switch {
		case err != nil:
			return nil, err
		case n == nil && len(p.nodes) == 0:
			return nil, unusableError("the input has no nodes")
		case n == nil:
			return p, nil
		}
		p.outline.add(n)
		p.nodes[n.Path] = n
	}
}

// TakePicture reads the subtree at root, which may be missing. It calls the function 'denied' as Export does.
func TakePicture(ctx context.Context, zk *client.Client, root string, denied func(path string)) (*Picture, error) {
	_ = syncSession(ctx, zk) // a read-only server refuses that, and can still be compared
	p := &Picture{nodes: map[string]*input{}, denied: map[string]bool{}}
	deny := func(path string) {
		p.denied[path] = true
		denied(path)
	}
	err := export(ctx, zk, root, false, deny, func(n *exported) error {
		if !n.ephemeral {
			p.nodes[n.Path] = &input{Node: n.Node, acl: n.acl}
		}
		return nil
	})
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	return p, nil
}

// Len returns the number of nodes.
func (p *Picture) Len() int { return len(p.nodes) }

// isUnknown reports whether the picture cannot say if a node that it lacks exists: the client may not read it, or a file
// has only lines below it.
func (p *Picture) isUnknown(path string) bool {
	if p.outline != nil {
		return p.outline.get(path).has(implied)
	}
	for ; path != ""; path = wire.Parent(path) {
		if p.denied[path] {
			return true
		}
	}
	return false
}

// Pair is one path in two pictures.
type Pair struct {
	Path string
	// A and B are nil if the picture lacks the node. They have only Data and ACL, which is nil if a line does not say.
	A, B *Znode
	// DataDiffers and ACLDiffers are set only if both pictures have the node.
	DataDiffers, ACLDiffers bool
}

// Compare calls fn for each path that the two pictures can compare, in sorted order. It applies an import's rules for
// empty data, and does not compare sequence counters.
func (p *Picture) Compare(other *Picture, fn func(Pair) error) error {
	paths := slices.AppendSeq(slices.Collect(maps.Keys(p.nodes)), maps.Keys(other.nodes))
	slices.Sort(paths)
	for _, path := range slices.Compact(paths) {
		a, b := p.nodes[path], other.nodes[path]
		if a == nil && p.isUnknown(path) || b == nil && other.isUnknown(path) {
			continue
		}
		pair := Pair{Path: path, A: a.znode(), B: b.znode()}
		if a != nil && b != nil {
			line, stored := a, b
			if p.outline == nil {
				line, stored = b, a
			}
			pair.DataDiffers = !line.matches(stored.data())
			pair.ACLDiffers = a.acl != nil && b.acl != nil && !fulfills(a.acl, b.acl) && !fulfills(b.acl, a.acl)
		}
		if err := fn(pair); err != nil {
			return err
		}
	}
	return nil
}

func (n *input) znode() *Znode {
	if n == nil {
		return nil
	}
	return &Znode{Data: n.data(), ACL: n.acl}
}
