package subtree

import (
	"context"
	"errors"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
)

// restoration makes the changes of Restore, in their order and many in one transaction.
type restoration struct {
	k   *client.Client
	dry bool
	did func(Action, string)

	waiting []write
	bytes   int
}

// write creates, sets or deletes a node.
type write struct {
	Action
	*saved
}

// mend makes a node what it was, without its children.
func (r *restoration) mend(ctx context.Context, v *visit) (err error) {
	switch {
	case v.missing:
		err = r.add(ctx, write{Created, v.saved})
	case v.stat.EphemeralOwner != 0:
		r.did(Kept, v.path)
		return nil
	case v.above:
	default:
		if v.otherData {
			err = r.add(ctx, write{DataSet, v.saved})
		}
		if v.newACL && err == nil {
			err = r.setACL(ctx, v.saved)
		}
	}
	next, reached := v.wantedCounter()
	if !reached {
		r.did(CounterLow, v.path)
	}
	if err != nil || r.dry || next <= counterOf(&v.stat) {
		return err
	}
	if err := r.flush(ctx); err != nil {
		return err
	}
	return raise(ctx, r.k, v.path, next)
}

func (r *restoration) setACL(ctx context.Context, s *saved) error {
	err := r.flush(ctx)
	if err == nil && !r.dry {
		err = insist(func() error {
			_, err := r.k.SetACL(ctx, s.path, s.create.ACL, client.AnyVersion)
			return err
		})
	}
	if err == nil {
		r.did(ACLSet, s.path)
	}
	return err
}

// remove deletes these nodes and all below them, except ephemeral ones and their parents.
func (r *restoration) remove(ctx context.Context, paths []string) error {
	var all []*visit // parents first
	for _, p := range paths {
		all = append(all, &visit{saved: &saved{path: p}})
	}
	for done := 0; done < len(all); {
		batch := all[done:min(done+batchNodesMax, len(all))]
		if err := each(batch, func(v *visit) error { return v.look(ctx, r.k) }); err != nil {
			return err
		}
		for _, v := range batch {
			for _, p := range v.extra() {
				all = append(all, &visit{saved: &saved{path: p}})
			}
		}
		done += len(batch)
	}
	inUse := map[string]bool{}
	for _, v := range slices.Backward(all) {
		switch {
		case v.missing:
		case v.stat.EphemeralOwner != 0 || inUse[v.path]:
			inUse[path.Dir(v.path)] = true
			r.did(Kept, v.path)
		default:
			if err := r.add(ctx, write{Deleted, v.saved}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *restoration) add(ctx context.Context, w write) error {
	if r.dry {
		r.did(w.Action, w.path)
		return nil
	}
	size := len(w.path) + len(w.data)
	for _, a := range w.create.ACL {
		size += len(a.String())
	}
	if len(r.waiting) == batchNodesMax || r.bytes+size > batchBytesMax {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	r.waiting, r.bytes = append(r.waiting, w), r.bytes+size
	return nil
}

// flush makes the waiting writes. If other clients have changed the nodes in the meantime, it makes one after another.
func (r *restoration) flush(ctx context.Context) error {
	writes := r.waiting
	if r.waiting, r.bytes = nil, 0; len(writes) == 0 {
		return nil
	}
	together := r.send(ctx, writes...) == nil
	for _, w := range writes {
		if !together {
			var err error
			if w.Action, err = r.alone(ctx, w); err != nil {
				return err
			}
		}
		r.did(w.Action, w.path)
	}
	return nil
}

// alone makes a write whether or not its node exists now, and returns what it did.
func (r *restoration) alone(ctx context.Context, w write) (Action, error) {
	err := insist(func() error { return r.send(ctx, w) })
	switch {
	case w.Action == Deleted && errors.Is(err, client.ErrNoNode):
		return Deleted, nil
	case w.Action == Deleted && errors.Is(err, client.ErrNotEmpty):
		return Kept, nil
	case w.Action == DataSet && errors.Is(err, client.ErrNoNode):
		return Created, r.send(ctx, write{Created, w.saved})
	case w.Action == Created && errors.Is(err, client.ErrNodeExists): // by another client, or only the answer was lost
		v := visit{saved: w.saved}
		if err = insist(func() error { return v.look(ctx, r.k) }); err != nil || v.above {
			return Created, err
		}
		if v.stat.EphemeralOwner != 0 {
			return Kept, nil
		}
		if v.otherData {
			err = r.send(ctx, write{DataSet, w.saved})
		}
		if v.newACL && err == nil {
			_, err = r.k.SetACL(ctx, w.path, w.create.ACL, client.AnyVersion)
		}
	}
	return w.Action, err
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
	_, err := r.k.Multi(ctx, &ops)
	return err
}
