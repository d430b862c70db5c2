package tree

import (
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type undoKind uint8

const (
	undoCreate undoKind = iota
	undoDelete
	undoSetData
)

// undo reverts one step of a multi. Steps are undone in reverse order, so that each undo sees the state that its step
// produced.
type undo struct {
	kind    undoKind
	node    *znode
	created int64     // undoCreate: the parent's counter
	pzxid   zxid.Zxid // undoCreate, undoDelete: the parent's pzxid
	data    []byte    // undoSetData: the node's old data
	revision
}

func (c *change) recordUndo(t *Tree, u undo) {
	if c.undoable {
		t.undos = append(t.undos, u)
	}
}

func (t *Tree) undoStep(u *undo) {
	n := u.node
	switch u.kind {
	case undoCreate:
		t.detach(n)
		if n.kind == kindTTL {
			t.ttlChanges.Created--
		}
		t.updateChildrenStat(n.parent(), u.created, u.pzxid)
	case undoDelete:
		t.attach(n)
		if n.kind == kindTTL {
			t.ttlChanges.Deleted--
		}
		t.updateChildrenStat(n.parent(), n.parent().created(), u.pzxid)
	case undoSetData:
		t.beginChange(n)
		n.revise(u.revision)
		t.endChange(n)
		t.replaceData(n, u.data, false)
	}
}

// multi applies all operations or none. It reports failures only in res.Multi; the reply's header
// says OK in both cases.
func (t *Tree) multi(c *change, body []byte, mustExist stepSet, res *Result) wire.ErrorCode {
	if _, code := CheckMulti(body); code != wire.OK {
		return wire.ErrMarshalling
	}
	c.undoable = true
	failed := wire.OK
	m := wire.NewMultiReader(body)
	var s Step
	for op, more := m.Next(); more; op, more = m.Next() {
		s.decode(&m.Reader, op)
		if mustExist != 0 {
			s.mustExist = mustExist.has(len(res.Multi))
		}
		res.Multi = append(res.Multi, OpResult{})
		result := &res.Multi[len(res.Multi)-1]
		if failed != wire.OK {
			result.Err = wire.ErrRuntimeInconsistency
			continue
		}
		result.Type = op
		if c.exhausted() {
			failed = wire.ErrLimitExceeded
		} else {
			failed = t.applyStep(c, &s, result)
		}
		result.Err = failed
	}
	if failed != wire.OK {
		t.rollBack(res)
	}
	t.discardUndos(undoDelete)
	return wire.OK
}

// discardUndos drops the undo list, and queues the nodes of one kind of step to be freed: the deleted nodes after a
// success, or the created nodes after undoAll.
func (t *Tree) discardUndos(unneeded undoKind) {
	for i := range t.undos {
		if t.undos[i].kind == unneeded {
			t.removed = append(t.removed, t.undos[i].node)
		}
	}
	t.undos = reuse.Emptied(t.undos)
}

// undoAll undoes a transaction that failed half-way.
func (t *Tree) undoAll() {
	for i := len(t.undos) - 1; i >= 0; i-- {
		t.undoStep(&t.undos[i])
	}
	t.discardUndos(undoCreate)
	t.dropDirtyQuotas()
	t.events = reuse.Emptied(t.events)
	t.history.undo()
}

func (t *Tree) rollBack(res *Result) {
	t.undoAll()
	res.MultiFailed = true
	for i := range res.Multi {
		res.Multi[i] = OpResult{Type: wire.OpError, Err: res.Multi[i].Err}
	}
}
