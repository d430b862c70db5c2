package subtree

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Action is what Restore does to a node.
type Action string

// The actions.
const (
	Created    Action = "create"
	DataSet    Action = "set"
	ACLSet     Action = "setAcl"
	Deleted    Action = "delete"
	Kept       Action = "keep"    // an ephemeral node, or one above it, that the saved subtree does not have in this form
	CounterLow Action = "counter" // its next sequential child gets a number that an earlier one had; see unneededMax
)

// saved is a node of an earlier state.
type saved struct {
	path     string
	data     []byte
	create   client.CreateOptions
	counter  int64
	children []*saved
	above    bool // it is a parent of the subtree, and stays as it is if it exists
}

// Saved is a subtree of an earlier state, with the nodes above it.
type Saved struct{ top *saved }

// Save takes the subtree at root from all nodes of a tree, which come parents first. It leaves out ephemeral nodes and /zookeeper.
func Save(nodes iter.Seq[*wire.MirrorNode], root string) (*Saved, error) {
	if within(root, system) {
		return nil, fmt.Errorf("%s belongs to the servers", root)
	}
	byPath := map[string]*saved{}
	for n := range nodes {
		p := string(n.Path)
		if !within(p, root) && !within(root, p) || within(p, system) || n.Kind == wire.NodeEphemeral {
			continue
		}
		s := &saved{path: p, data: bytes.Clone(n.Data), counter: n.Created, above: !within(p, root)}
		s.create.ACL = n.ACL.List()
		switch n.Kind {
		case wire.NodeContainer:
			s.create.Mode = client.ModeContainer
		case wire.NodeTTL:
			s.create.Mode, s.create.TTL = client.ModeTTL, time.Duration(n.Owner)*time.Millisecond
		default: // persistent
		}
		if parent := byPath[path.Dir(p)]; parent != nil {
			parent.children = append(parent.children, s)
		}
		byPath[p] = s
	}
	if byPath[root] == nil {
		return nil, fmt.Errorf("%s did not exist, or was ephemeral", root)
	}
	return &Saved{byPath["/"]}, nil
}

const system = "/zookeeper"

// within reports whether p is root or below it.
func within(p, root string) bool {
	return p == root || strings.HasPrefix(p, strings.TrimSuffix(root, "/")+"/")
}

// Restore makes a subtree what it was, while other clients work: it creates, changes and deletes nodes with ordinary requests,
// parents first, and calls did for each. That is not atomic. After an error, call it again to do the rest. With dry, it changes nothing.
//
// Ephemeral nodes stay. Versions go on, or start at 0 in a node that is created again. Sequential children go on after the saved ones.
func (s *Saved) Restore(ctx context.Context, k *client.Client, dry bool, did func(Action, string)) error {
	if err := k.Sync(ctx, "/"); err != nil {
		return err
	}
	r := restoration{k: k, dry: dry, did: did}
	var extra []string
	for level := []*visit{{saved: s.top}}; len(level) > 0; {
		var next []*visit
		for batch := range slices.Chunk(level, batchNodesMax) {
			if err := each(batch, func(v *visit) error { return v.look(ctx, k) }); err != nil {
				return err
			}
			for _, v := range batch {
				if err := r.mend(ctx, v); err != nil {
					return err
				}
				next, extra = append(next, v.below()...), append(extra, v.extra()...)
			}
		}
		level = next
	}
	if err := r.remove(ctx, extra); err != nil {
		return err
	}
	return r.flush(ctx)
}

// each calls do for all of a list, several at a time, and again if it loses its connection. It returns one of the errors.
func each[T any](list []T, do func(T) error) error {
	failed := make([]error, len(list))
	limit := make(chan struct{}, concurrent)
	var all sync.WaitGroup
	for i, e := range list {
		limit <- struct{}{}
		all.Go(func() {
			failed[i] = insist(func() error { return do(e) })
			<-limit
		})
	}
	all.Wait()
	return cmp.Or(failed...)
}

func insist(do func() error) (err error) {
	for range lostMax {
		if err = do(); !errors.Is(err, client.ErrConnectionLoss) {
			break
		}
	}
	return err
}

// visit is a saved node, and what the tree has in its place.
type visit struct {
	*saved
	missing           bool
	otherData, newACL bool
	stat              client.Stat
	names             []string // of its children, sorted
}

func (v *visit) look(ctx context.Context, k *client.Client) error {
	if v.missing {
		return nil
	}
	var acl []client.ACL
	data, stat, err := k.Get(ctx, v.path)
	if err == nil && !v.above {
		acl, _, err = k.GetACL(ctx, v.path)
	}
	if err == nil && !v.above && stat.NumChildren > 0 {
		v.names, _, err = k.ListAll(ctx, v.path)
		slices.Sort(v.names)
	}
	if v.missing = errors.Is(err, client.ErrNoNode); v.missing {
		v.names = nil
		return nil
	}
	v.stat, v.otherData, v.newACL = stat, !bytes.Equal(data, v.data), !slices.Equal(acl, v.create.ACL)
	return err
}

// below returns the saved children.
func (v *visit) below() (list []*visit) {
	if v.stat.EphemeralOwner != 0 {
		return nil
	}
	for _, c := range v.children {
		_, found := slices.BinarySearch(v.names, path.Base(c.path))
		list = append(list, &visit{saved: c, missing: !found && (v.missing || !v.above)})
	}
	return list
}

// extra returns the children that were not saved.
func (v *visit) extra() (paths []string) {
	known := make(map[string]bool, len(v.children))
	for _, c := range v.children {
		known[c.path] = true
	}
	for _, name := range v.names {
		if p := path.Join(v.path, name); !known[p] && p != system {
			paths = append(paths, p)
		}
	}
	return paths
}

// unneededMax is how far a counter is raised if no child needs that. A lock's counter can be in the billions.
const unneededMax = 1_000_000

// wantedCounter returns what the node's counter must be before its missing children are created, each of which adds one.
func (v *visit) wantedCounter() (next int64, reached bool) {
	var needed, missing int64
	for _, c := range v.below() {
		if number, ok := sequenceOf(path.Base(c.path)); ok && number < v.counter {
			needed = max(needed, number+1)
		}
		if c.missing {
			missing++
		}
	}
	if v.above && (!v.missing || needed == 0) {
		return 0, true
	}
	next = min(v.counter, math.MaxInt32)
	if reached = next-max(needed, counterOf(&v.stat)+missing) <= unneededMax; !reached {
		next = needed
	}
	if needed > 0 && missing > batchNodesMax { // producers must not take the names in the meantime
		return next, reached
	}
	return next - missing, reached
}
