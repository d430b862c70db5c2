package subtree

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
)

// restoration makes the changes of Restore in order, with many changes in each transaction.
type restoration struct {
	zk       *client.Client
	dryRun   *dryRestore // nil if the changes are made
	onAction func(Action, string)
	guard    *undoGuard // nil if the writes replace whatever they find

	pending      []write
	pendingBytes int
	// The ACL or the counter of these nodes is pending, so their children cannot be created yet.
	unsettled map[*saved]bool

	createdEarly map[*saved]bool // nodes created out of order, to keep their parents from being deleted
	recreated    map[*saved]bool // nodes that were deleted during the restore, usually by the servers, and created again
	reapableErr  error           // reports the first node that the servers will delete, because it keeps the wrong kind
}

// dryRestore collects what the writes of a dry run would need.
type dryRestore struct {
	ledger   *ledger
	counters []CounterRaise
}

func (d *dryRestore) add(w write) {
	switch w.Action {
	case Created:
		d.ledger.add(w.path, 1, len(w.data))
	case DataSet:
		d.ledger.add(w.path, 0, len(w.data)-int(w.oldBytes))
	case Deleted:
		d.ledger.add(w.path, -1, -int(w.oldBytes))
	default: // an ACL does not count for a quota
	}
}

func (d *dryRestore) addSteps(path string, steps int64) {
	d.counters = append(d.counters, CounterRaise{path, steps})
	d.ledger.addSteps(path)
}

// counterRaised is the action of a write that raises a sequence counter. It is not reported.
const counterRaised Action = "raise"

// write is one change of a node.
type write struct {
	Action
	*saved
	raiseTo  int64    // for counterRaised
	oldBytes int32    // the length of the data that is replaced or deleted
	found    revision // of the node that is changed or deleted
}

// write returns a change of the current node.
func (d *nodeDiff) write(action Action) write {
	return write{Action: action, saved: d.saved, oldBytes: d.stat.DataLength, found: revisionOf(&d.stat)}
}

// isSeparate reports whether the write cannot be part of a batch's transaction.
func (w write) isSeparate() bool { return w.Action == ACLSet || w.Action == counterRaised }

func (r *restoration) report(w write) {
	if w.Action != counterRaised {
		r.onAction(w.Action, w.path)
	}
}

func (r *restoration) add(ctx context.Context, w write) error {
	if r.dryRun != nil {
		r.dryRun.add(w)
		r.report(w)
		return nil
	}
	size := len(w.path)
	if !w.isSeparate() {
		size += len(w.data)
	}
	if r.guard != nil { // for the check
		size += len(w.path)
	}
	for _, a := range w.create.ACL {
		size += len(a.String())
	}
	mustWait := w.Action == Created && r.unsettled[w.parent]
	if mustWait || len(r.pending) == batchNodesMax || r.pendingBytes+size > batchBytesMax {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	r.pending, r.pendingBytes = append(r.pending, w), r.pendingBytes+size
	if w.isSeparate() {
		r.unsettled[w.saved] = true
	}
	return nil
}

// flush sends the pending writes: one transaction, then all ACLs together, and then all counters, which may need those
// ACLs. If other clients have changed the nodes in the meantime, it sends the affected writes one by one, unless it has a guard.
func (r *restoration) flush(ctx context.Context) error {
	writes := r.pending
	r.pending = nil
	r.pendingBytes = 0
	clear(r.unsettled)
	isDone := make([]bool, len(writes))
	failures := make([]error, len(writes))
	batchErr := r.send(ctx, slices.DeleteFunc(slices.Clone(writes), write.isSeparate)...)
	if batchErr == nil {
		for i, w := range writes {
			isDone[i] = !w.isSeparate()
		}
		sendAll := func(action Action, limit int) {
			parallel.For(len(writes), limit, func(i int) {
				if writes[i].Action == action {
					failures[i] = r.sendOne(ctx, writes[i])
					isDone[i] = failures[i] == nil
				}
			})
		}
		sendAll(ACLSet, batchNodesMax)
		sendAll(counterRaised, concurrencyMax)
	}
	var err error
	if r.guard != nil {
		err = r.guard.explain(cmp.Or(batchErr, cmp.Or(failures...)))
	}
	for i, w := range writes {
		if !isDone[i] && err == nil {
			w.Action, err = r.upsert(ctx, w)
			isDone[i] = err == nil
		}
		if isDone[i] {
			r.report(w)
		}
	}
	return err
}

func (r *restoration) sendOne(ctx context.Context, w write) error {
	switch w.Action {
	case ACLSet:
		if r.guard != nil {
			return r.guard.setACL(ctx, r.zk, w)
		}
		_, err := r.zk.SetACL(ctx, w.path, w.create.ACL, client.AnyVersion)
		return err
	case counterRaised:
		return raiseCounter(ctx, r.zk, w.path, w.raiseTo)
	default:
		return r.send(ctx, w)
	}
}

// upsert carries out a write whether or not its node exists now, and returns what it did.
func (r *restoration) upsert(ctx context.Context, w write) (Action, error) {
	err := retryOnConnectionLoss(func() error { return r.sendOne(ctx, w) })
	switch {
	case w.Action == Deleted && errors.Is(err, client.ErrNoNode):
		return Deleted, nil
	case w.Action == Deleted && errors.Is(err, client.ErrNotEmpty):
		return Kept, nil
	case (w.Action == DataSet || w.Action == ACLSet) && errors.Is(err, client.ErrNoNode):
		r.recreated[w.saved] = true
		return r.upsert(ctx, write{Action: Created, saved: w.saved})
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
		writes := []write{{Action: Created, saved: s}}
		for p := s.parent; p != nil; p = p.parent {
			_, found, err := r.zk.Exists(ctx, p.path)
			if err != nil {
				return err
			}
			if found {
				break
			}
			r.recreated[p] = true
			writes = append([]write{{Action: Created, saved: p}}, writes...)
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
	err := retryOnConnectionLoss(func() error { return errors.Join(d.compareNode(ctx, r.zk, nil), d.compareKind(ctx, r.zk)) })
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
		err = r.send(ctx, write{Action: DataSet, saved: s})
	}
	if d.aclDiffers && err == nil {
		_, err = r.zk.SetACL(ctx, s.path, s.create.ACL, client.AnyVersion)
	}
	return Created, err
}

func (r *restoration) send(ctx context.Context, writes ...write) error {
	if len(writes) == 0 {
		return nil
	}
	var ops client.Ops
	if r.guard != nil {
		ops.CheckNotExists(r.guard.mark)
	}
	for _, w := range writes {
		version := client.AnyVersion
		if r.guard != nil && w.Action != Created {
			version = w.found.version
			ops.CheckCzxid(w.path, w.found.czxid, version) // versions begin at 0 in a node that is created again
		}
		switch w.Action {
		case Created:
			ops.Create(w.path, w.data, w.create)
		case DataSet:
			ops.Set(w.path, w.data, version)
		default:
			ops.Delete(w.path, version)
		}
	}
	_, err := r.zk.Multi(ctx, &ops)
	return err
}
