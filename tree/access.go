package tree

import (
	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Forbidden is the step of a write that the access rules refuse, or would refuse if they were not on trial.
type Forbidden struct {
	Index int32 // in a multi
	// MayExist is set if the write creates just this znode, and the client may know whether it exists. Libraries create each
	// parent of their subtree, and tolerate no error but NodeExists.
	MayExist bool
}

// CheckAccess returns the first step of a client's well-formed write that the guard refuses, or nil. The guard's refusal says
// whether that is only a trial; Index is not set then. The guard must have no earlier refusal. Apply never asks a guard.
func CheckAccess(guard *access.Guard, code wire.OpCode, body []byte) *Forbidden {
	var step Step // Transaction.Steps would move it to the heap
	var forbidden Forbidden
	switch operationOf(code).access {
	case accessElsewhere:
	case accessConfig:
		guard.Allows([]byte(pathConfig), access.Write)
	case accessOfSteps:
		index := int32(0)
		m := wire.NewMultiReader(body)
		for op, more := m.Next(); more; op, more = m.Next() {
			step.decodeInMulti(&m.Reader, op)
			if !guard.Allows(step.Path, step.need()) {
				forbidden.Index = index
				break
			}
			index++
		}
	case accessRead, accessWrite, accessCreate, accessControl:
		r := wire.NewReader(body)
		step.decode(&r, code)
		guard.Allows(step.Path, step.need())
		forbidden.MayExist = guard.ExcusesExisting()
	}
	if !guard.Refused() {
		return nil
	}
	return new(forbidden)
}

// need returns what the access rules must allow at the step's path.
func (s *Step) need() access.Need {
	switch operationOf(s.Op).access {
	case accessRead:
		return access.Read
	case accessWrite:
		return access.Write
	case accessCreate:
		if s.Flags.Sequential() {
			return access.CreateSequential
		}
		return access.Create
	case accessControl, accessOfSteps, accessConfig, accessElsewhere: // the last three never occur in a Step
	}
	return access.Control
}

// childReadable reports whether a listing may show more of a child than its name.
func (t *Tree) childReadable(q *query, child *znode) bool {
	if !t.permitted(q, child, wire.PermRead) {
		return false
	}
	if q.Guard == nil {
		return true
	}
	var buffer [256]byte
	return q.Guard.Allows(child.appendPath(buffer[:0]), access.Read)
}
