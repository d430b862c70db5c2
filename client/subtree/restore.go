package subtree

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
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
	Kept       Action = "keep"    // an ephemeral node or its ancestor stays, although the saved subtree differs
	CounterLow Action = "counter" // its next sequential child gets a number that an earlier one had; see optionalRaiseMax

	KindKept    Action = "kind"        // its kind differs from the saved one, but it stays because there are ephemeral nodes below it
	KindUnknown Action = "unknownKind" // it was created again, and the server cannot report its kind; see client.Client.Kind
)

// saved is a node of an earlier state.
type saved struct {
	path       string
	data       []byte
	create     client.CreateOptions
	counter    int64 // the number of its next sequential child
	revision   revision
	pzxid      int64
	parent     *saved
	children   []*saved
	isAncestor bool // it is above the subtree, and stays as it is if it exists
	isExtra    bool // it is only in the current tree, so nothing but its path is set
}

// revision identifies the last write of a node. It includes the times, because a cluster whose disks were rolled back
// uses zxids again.
type revision struct {
	czxid, ctime, mzxid, mtime int64
	version, aversion          int32
}

func savedRevision(n *wire.MirrorNode) revision {
	return revision{n.Czxid, n.Ctime, n.Mzxid, n.Mtime, n.Version, n.Aversion}
}

func revisionOf(s *client.Stat) revision {
	return revision{s.Czxid, s.Ctime, s.Mzxid, s.Mtime, s.Version, s.Aversion}
}

// isUntouched reports whether a Stat proves that the node still has the saved data and ACL. A change of an ACL leaves
// neither a zxid nor a time, so only an ACL that has never changed counts.
func (s *saved) isUntouched(now *client.Stat) bool {
	return s.revision == revisionOf(now) && now.Aversion == 0 && now.Mtime != 0 && int(now.DataLength) == len(s.data)
}

// Saved is a subtree of an earlier state, with the nodes above it.
type Saved struct {
	top      *saved
	root     string     // of the subtree
	isAbsent bool       // the root did not exist
	guard    *undoGuard // nil unless it comes from an Undo
}

// Save takes the subtree at root from all nodes of a tree, which come parents first. It leaves out ephemeral nodes and /zookeeper.
func Save(nodes iter.Seq[*wire.MirrorNode], root string) (*Saved, error) {
	s, err := save(nodes, root)
	if err == nil && s.isAbsent {
		return nil, fmt.Errorf("%s did not exist, or was ephemeral", root)
	}
	return s, err
}

func save(nodes iter.Seq[*wire.MirrorNode], root string) (*Saved, error) {
	if zpath.Within(root, systemPath) {
		return nil, fmt.Errorf("%s belongs to the servers", root)
	}
	byPath := map[string]*saved{}
	var rawACL []byte // neighbors usually have the same ACL, and then share the list
	var acl []client.ACL
	for n := range nodes {
		p := string(n.Path)
		if !zpath.Within(p, root) && !zpath.Within(root, p) || zpath.Within(p, systemPath) || n.Kind == wire.NodeEphemeral {
			continue
		}
		s := &saved{path: p, data: bytes.Clone(n.Data), counter: n.Created, revision: savedRevision(n), pzxid: n.Pzxid, isAncestor: !zpath.Within(p, root)}
		if acl == nil || !bytes.Equal(rawACL, n.ACL.Bytes()) {
			rawACL, acl = bytes.Clone(n.ACL.Bytes()), n.ACL.List()
		}
		s.create.ACL = acl
		switch n.Kind {
		case wire.NodeContainer:
			s.create.Mode = client.ModeContainer
		case wire.NodeTTL:
			s.create.Mode, s.create.TTL = client.ModeTTL, time.Duration(n.Owner)*time.Millisecond
		default: // persistent
		}
		if parent := byPath[wire.Parent(p)]; parent != nil {
			s.parent = parent
			parent.children = append(parent.children, s)
		}
		byPath[p] = s
	}
	if byPath["/"] == nil {
		return nil, errors.New("the nodes lack the root")
	}
	return &Saved{top: byPath["/"], root: root, isAbsent: byPath[root] == nil}, nil
}

// Restore returns a subtree to the saved state, while other clients work: it deletes, changes and creates nodes with ordinary
// requests, in that order, and calls onAction for each. That is not atomic. After an error, call it again to do the rest.
// With dryRun, it changes nothing.
//
// Ephemeral nodes stay. Versions keep increasing, or start at 0 in a node that is created again. The numbers of new
// sequential children continue after the saved ones. A node whose kind has changed is deleted and created again. If
// there are ephemeral nodes below it, it keeps its current kind instead. If it is then a container or has a TTL, the
// servers will delete it once it is empty, so Restore does the rest of its work and then returns an error.
func (s *Saved) Restore(ctx context.Context, zk *client.Client, dryRun bool, onAction func(Action, string)) error {
	if s.guard != nil && !dryRun {
		return s.undo(ctx, zk, onAction)
	}
	r := &restoration{zk: zk, onAction: onAction, guard: s.guard}
	if dryRun {
		r.dryRun = &dryRestore{ledger: &ledger{zk: zk}}
	}
	return r.run(ctx, s)
}

// Rehearse is a dry run of Restore that also returns the steps for counters. It fails with client.ErrQuotaExceeded if
// the restore would stop at a hard quota.
func (s *Saved) Rehearse(ctx context.Context, zk *client.Client, onAction func(Action, string)) (Outlook, error) {
	dry := &dryRestore{ledger: readLedger(ctx, zk, s.root)}
	r := &restoration{zk: zk, onAction: onAction, dryRun: dry, guard: s.guard}
	err := r.run(ctx, s)
	outlook := Outlook{Counters: dry.counters}
	if err == nil {
		outlook.Quotas, err = dry.ledger.verdict()
	}
	return outlook.sorted(), err
}

func (r *restoration) run(ctx context.Context, s *Saved) error {
	if err := r.zk.Sync(ctx, "/"); err != nil {
		return err
	}
	all, err := diffTree(ctx, r.zk, s.top)
	if err != nil {
		return err
	}
	if s.isAbsent {
		all[0].unsaved = []string{s.root}
	}
	if r.guard != nil && r.guard.onlyMissing {
		all = r.guard.selectMissing(all, r.onAction)
	}
	if err := r.guard.check(all); err != nil {
		return err
	}
	r.unsettled, r.createdEarly, r.recreated = map[*saved]bool{}, map[*saved]bool{}, map[*saved]bool{}
	for _, step := range []func(context.Context, []*nodeDiff) error{r.removeChangedKinds, r.removeExtra, r.shrink, r.rebuild, r.raiseRecreated} {
		if err := step(ctx, all); err != nil {
			return err
		}
	}
	return r.reapableErr
}

// forEachWithRetry calls the function 'do' for each element of a list, several at a time, and repeats a call that loses
// its connection. It returns one of the errors.
func forEachWithRetry[T any](list []T, do func(T) error) error {
	errs := make([]error, len(list))
	parallel.For(len(list), concurrencyMax, func(i int) {
		errs[i] = retryOnConnectionLoss(func() error { return do(list[i]) })
	})
	return cmp.Or(errs...)
}

func retryOnConnectionLoss(do func() error) (err error) {
	for range attemptsMax {
		if err = do(); !errors.Is(err, client.ErrConnectionLoss) {
			break
		}
	}
	return err
}
