package subtree

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Undo describes a restore that takes back known writes, and overwrites no others. It needs zabkeeper's servers.
type Undo struct {
	Root string
	// After has all nodes of the tree as those writes have left it, parents first.
	After iter.Seq[*wire.MirrorNode]
	// Before has the earlier state of each node that they have touched, by its path, or nil if it did not exist.
	Before map[string]*wire.MirrorNode
	// Mark is a path that never exists. Each transaction checks that, so that the log shows whose transaction it is. A
	// change of an ACL cannot have a check, and follows a transaction that has nothing else.
	Mark string
	// Resumes also accepts nodes that are already as they were before, for an undo that was interrupted, and new ephemeral ones.
	Resumes bool
	// OnlyMissing only creates the nodes that those writes have deleted, and that are still missing. It changes and deletes
	// none, and so accepts every tree. Nodes that differ from their earlier state are reported as Kept.
	OnlyMissing bool
}

// Save returns the earlier subtree, which may be none at all. Its Restore and Rehearse fail with client.ErrBadVersion
// if they find a node that is not as in After. Each of their writes names the version that it expects.
func (u Undo) Save() (*Saved, error) {
	g := &undoGuard{mark: u.Mark, resumes: u.Resumes, onlyMissing: u.OnlyMissing, expected: map[string]*expectation{}}
	s, err := save(func(yield func(*wire.MirrorNode) bool) {
		for n := range u.After {
			earlier, isTouched := u.Before[string(n.Path)]
			if isTouched || n.Kind == wire.NodeEphemeral {
				g.expected[string(n.Path)] = &expectation{savedRevision(n), n.Pzxid}
			}
			if !isTouched {
				earlier = n
			}
			if earlier != nil && !yield(earlier) {
				return
			}
		}
		for _, p := range slices.Sorted(maps.Keys(u.Before)) { // parents first
			if g.expected[p] != nil {
				continue
			}
			g.expected[p] = nil
			if n := u.Before[p]; n != nil && !yield(n) {
				return
			}
		}
	}, u.Root)
	if err != nil {
		return nil, err
	}
	if s.isAbsent {
		s.top.children = nil // no ancestor is needed
	}
	s.guard = g
	return s, nil
}

// undoGuard knows the tree that an Undo expects. A nil guard accepts every tree.
type undoGuard struct {
	mark                 string
	resumes, onlyMissing bool
	// reported has the nodes that this undo has created or kept. It is nil unless onlyMissing is set.
	reported map[string]Action
	// expected has the nodes that need not be as they were saved. A nil value means that the node does not exist.
	expected map[string]*expectation
}

type expectation struct {
	revision
	pzxid int64
}

// laterWriteError has the path of a node that was written after the writes to undo.
type laterWriteError string

func (e laterWriteError) Error() string {
	return wording.PrintableLine(string(e)) + " was written later"
}

func (laterWriteError) Unwrap() error { return client.ErrBadVersion }

// check returns an error unless the nodes are as expected.
func (g *undoGuard) check(nodes []*nodeDiff) error {
	if g == nil || g.onlyMissing {
		return nil
	}
	// Children first, because a parent's pzxid also shows their changes, and the error should name the right one.
	for _, d := range slices.Backward(nodes) {
		if !d.isAncestor && !g.accepts(d) {
			return laterWriteError(d.path)
		}
	}
	return nil
}

func (g *undoGuard) accepts(d *nodeDiff) bool {
	want, differs := g.expected[d.path]
	if !differs && !d.isExtra {
		want = &expectation{d.revision, d.pzxid}
	}
	now := revisionOf(&d.stat)
	switch {
	case d.isEphemeral() && g.resumes: // it stays anyway
		return true
	case d.missing:
		return want == nil || d.isExtra && g.resumes
	case want != nil && want.revision == now:
		return g.resumes || want.pzxid == d.stat.Pzxid
	case !g.resumes || d.isExtra || d.kindDiffers || d.dataDiffers:
		return false
	}
	// The data is restored before the ACL.
	return !d.aclDiffers || want != nil && want.czxid == now.czxid && want.aversion == now.aversion
}

// selectMissing removes all differences but the missing nodes. A node that was deleted after the writes to undo stays
// deleted, unless it is needed as a parent.
func (g *undoGuard) selectMissing(all []*nodeDiff, onAction func(Action, string)) []*nodeDiff {
	staysDeleted := func(d *nodeDiff) bool {
		want, differs := g.expected[d.path]
		return d.missing && len(d.childDiffs) == 0 && (!differs || want != nil || g.reported[d.path] != "")
	}
	for _, d := range slices.Backward(all) {
		if !d.isAncestor && !d.isEphemeral() && (d.dataDiffers || d.aclDiffers || d.kindDiffers) {
			onAction(Kept, d.path)
		}
		d.childDiffs = slices.DeleteFunc(d.childDiffs, staysDeleted)
		d.unsaved, d.dataDiffers, d.aclDiffers, d.kindDiffers = nil, false, false, false
	}
	return slices.DeleteFunc(all, staysDeleted)
}

// undo runs a guarded restore. After a lost connection it looks at the tree again, because only that shows which
// writes have arrived. With onlyMissing, it also does so if another client was faster.
func (s *Saved) undo(ctx context.Context, zk *client.Client, onAction func(Action, string)) (err error) {
	g, report := *s.guard, onAction
	if g.onlyMissing {
		g.reported = map[string]Action{}
		report = func(action Action, path string) {
			if g.reported[path] != action {
				g.reported[path] = action
				onAction(action, path)
			}
		}
	}
	for range attemptsMax {
		err = (&restoration{zk: zk, onAction: report, guard: &g}).run(ctx, s)
		if !errors.Is(err, client.ErrConnectionLoss) && (!g.onlyMissing || !errors.Is(err, client.ErrBadVersion)) {
			break
		}
		g.resumes = true
	}
	return err
}

// explain turns the refusal of a guarded write into the error that check returns.
func (g *undoGuard) explain(err error) error {
	op, ok := errors.AsType[*client.OpError](err)
	conflicts := []error{client.ErrBadVersion, client.ErrNodeReplaced, client.ErrNodeExists, client.ErrNoNode, client.ErrNotEmpty}
	if ok && slices.ContainsFunc(conflicts, func(c error) bool { return errors.Is(err, c) }) {
		return laterWriteError(op.Path)
	}
	return err
}

// setACL restores an ACL, if its node and its version are still those that were found.
func (g *undoGuard) setACL(ctx context.Context, zk *client.Client, w write) error {
	if _, err := zk.Multi(ctx, new(client.Ops).CheckNotExists(g.mark).CheckCzxid(w.path, w.found.czxid, client.AnyVersion)); err != nil {
		return err
	}
	_, err := zk.SetACL(ctx, w.path, w.create.ACL, w.found.aversion)
	return err
}
