package subtree

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
)

// restoration makes the changes of Restore in order, with many changes in each transaction.
type restoration struct {
	zk       *client.Client
	dryRun   bool
	onAction func(Action, string)

	pending      []write
	pendingBytes int

	createdEarly map[*saved]bool // nodes created out of order, to keep their parents from being deleted
	recreated    map[*saved]bool // nodes that were deleted during the restore, usually by the servers, and created again
	reapableErr  error           // reports the first node that the servers will delete, because it keeps the wrong kind
}

// write creates, sets or deletes a node.
type write struct {
	Action
	*saved
}

func (r *restoration) setACL(ctx context.Context, s *saved) error {
	err := r.flush(ctx)
	if err == nil && !r.dryRun {
		err = retryOnConnectionLoss(func() error {
			_, err := r.zk.SetACL(ctx, s.path, s.create.ACL, client.AnyVersion)
			return err
		})
	}
	if errors.Is(err, client.ErrNoNode) {
		r.recreated[s] = true
		return r.add(ctx, write{Created, s})
	}
	if err == nil {
		r.onAction(ACLSet, s.path)
	}
	return err
}

func (r *restoration) add(ctx context.Context, w write) error {
	if r.dryRun {
		r.onAction(w.Action, w.path)
		return nil
	}
	size := len(w.path) + len(w.data)
	for _, a := range w.create.ACL {
		size += len(a.String())
	}
	if len(r.pending) == batchNodesMax || r.pendingBytes+size > batchBytesMax {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	r.pending, r.pendingBytes = append(r.pending, w), r.pendingBytes+size
	return nil
}

// flush sends the pending writes in one transaction. If other clients have changed the nodes in the meantime, it sends them
// one by one.
func (r *restoration) flush(ctx context.Context) error {
	writes := r.pending
	r.pending = nil
	r.pendingBytes = 0
	if len(writes) == 0 {
		return nil
	}
	batchSucceeded := r.send(ctx, writes...) == nil
	for _, w := range writes {
		if !batchSucceeded {
			var err error
			if w.Action, err = r.upsert(ctx, w); err != nil {
				return err
			}
		}
		r.onAction(w.Action, w.path)
	}
	return nil
}

// upsert carries out a write whether or not its node exists now, and returns what it did.
func (r *restoration) upsert(ctx context.Context, w write) (Action, error) {
	err := retryOnConnectionLoss(func() error { return r.send(ctx, w) })
	switch {
	case w.Action == Deleted && errors.Is(err, client.ErrNoNode):
		return Deleted, nil
	case w.Action == Deleted && errors.Is(err, client.ErrNotEmpty):
		return Kept, nil
	case w.Action == DataSet && errors.Is(err, client.ErrNoNode):
		r.recreated[w.saved] = true
		return r.upsert(ctx, write{Created, w.saved})
	case w.Action == Created && errors.Is(err, client.ErrNoNode):
		return Created, r.createWithParents(ctx, w.saved)
	// Either another client has created the node, or our own create succeeded and only its reply was lost.
	case w.Action == Created && errors.Is(err, client.ErrNodeExists):
		return r.restoreExisting(ctx, w.saved)
	}
	return w.Action, err
}

// createWithParents creates a node whose parent was deleted in the meantime, together with its missing ancestors. It
// uses one transaction, so that the servers never see an empty container, which they would delete.
func (r *restoration) createWithParents(ctx context.Context, s *saved) (err error) {
	for range attemptsMax {
		writes := []write{{Created, s}}
		for p := s.parent; p != nil; p = p.parent {
			_, found, err := r.zk.Exists(ctx, p.path)
			if err != nil {
				return err
			}
			if found {
				break
			}
			r.recreated[p] = true
			writes = append([]write{{Created, p}}, writes...)
		}
		err = r.send(ctx, writes...)
		if !errors.Is(err, client.ErrNoNode) && !errors.Is(err, client.ErrNodeExists) {
			return err
		}
	}
	return err
}

// restoreExisting restores a node that has appeared since diffTree looked for it.
func (r *restoration) restoreExisting(ctx context.Context, s *saved) (Action, error) {
	d := nodeDiff{saved: s}
	err := retryOnConnectionLoss(func() error { return errors.Join(d.compareNode(ctx, r.zk), d.compareKind(ctx, r.zk)) })
	switch {
	case err != nil:
		return Created, err
	case d.missing:
		return Created, r.createWithParents(ctx, s)
	case d.isAncestor:
		return Created, nil
	case d.isEphemeral():
		return Kept, nil
	case d.kindDiffers:
		r.keepKind(&d)
	}
	if d.dataDiffers {
		err = r.send(ctx, write{DataSet, s})
	}
	if d.aclDiffers && err == nil {
		_, err = r.zk.SetACL(ctx, s.path, s.create.ACL, client.AnyVersion)
	}
	return Created, err
}

func (r *restoration) send(ctx context.Context, writes ...write) error {
	var ops client.Ops
	for _, w := range writes {
		switch w.Action {
		case Created:
			ops.Create(w.path, w.data, w.create)
		case DataSet:
			ops.Set(w.path, w.data, client.AnyVersion)
		default:
			ops.Delete(w.path, client.AnyVersion)
		}
	}
	_, err := r.zk.Multi(ctx, &ops)
	return err
}
