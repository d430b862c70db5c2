package tree

import (
	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Forbidden identifies the step of a write that the access rules refuse, or that a dry-run rule (trial = true) would
// refuse.
type Forbidden struct {
	Index int32 // the index of the refused step, if the write is a multi
	// MayExist is set if the write is a single create, and the client is allowed to know whether the znode exists. If
	// the znode does exist, the client must get NodeExists instead of the refusal, because libraries create each parent
	// of their subtree and tolerate no other error.
	MayExist bool
}

// CheckAccess checks a client's well-formed write against the access rules, and returns the first step that the guard
// refuses, or nil. The guard records the refusal, including whether it came only from a dry-run rule. If it came only
// from such a rule, Index is not set. The guard must not hold an earlier refusal. Apply itself never consults a guard.
//
// The function 'exists' looks for a znode. It is called only if CreatesParents is true for the write.
func CheckAccess(guard *access.Guard, code wire.OpCode, body []byte, exists func(path []byte) bool) *Forbidden {
	// The steps are decoded here into a local variable, because Transaction.Steps would allocate one on the heap.
	var step Step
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
			if !guard.Allows(step.Path, step.needAt(int(index))) || !step.mayCreateParents(guard, exists) {
				forbidden.Index = index
				break
			}
			index++
		}
	case accessRead, accessWrite, accessCreate, accessControl:
		r := wire.NewReader(body)
		step.decode(&r, code)
		allowed := guard.Allows(step.Path, step.needAt(0))
		forbidden.MayExist = guard.ExcusesExisting()
		if allowed {
			step.mayCreateParents(guard, exists)
		}
	}
	if !guard.Refused() {
		return nil
	}
	return new(forbidden)
}

// mayCreateParents checks each parent that the step would create against that parent's own rule.
func (s *Step) mayCreateParents(guard *access.Guard, exists func(path []byte) bool) bool {
	return s.Op != wire.OpCreateParents || guard.AllowsParents(s.Path, exists)
}

// CreatesParents reports whether a request, which may be malformed, has a step that creates missing parents.
func CreatesParents(code wire.OpCode, body []byte) bool {
	if code != wire.OpMulti {
		return code == wire.OpCreateParents
	}
	var step Step
	m := wire.NewMultiReader(body)
	for op, more := m.Next(); more; op, more = m.Next() {
		if op == wire.OpCreateParents {
			return true
		}
		step.decodeInMulti(&m.Reader, op)
	}
	return false
}

// stepSet has one bit for each of the first 64 steps of a transaction.
type stepSet uint64

const (
	stepSetBytes = 8
	stepSetMax   = 8 * stepSetBytes
)

func (s stepSet) has(index int) bool { return s>>uint(index)&1 != 0 }

// Restrict completes CheckAccess for a transaction with Format3. ClickHouse sends a createIfNotExists for each ancestor
// of its subtree, and only Apply knows which of them exist. So Restrict marks the steps whose znode the client may not
// create. A marked step fails unless its znode already exists.
func (txn *Transaction) Restrict(guard *access.Guard) {
	for index, s := range txn.restrictable {
		if guard.Forbids(s.Path, access.Create) {
			txn.mustExist |= 1 << index
		}
	}
}

// LateRefusal returns, after Apply, the refusal for a step that failed because of Restrict, or for a step that a
// dry-run rule would have made fail.
func (txn *Transaction) LateRefusal(guard *access.Guard, res *Result) (_ access.Refusal, found bool) {
	for index, s := range txn.restrictable {
		result := &res.OpResult
		if index < len(res.Multi) {
			result = &res.Multi[index]
		}
		created := !res.Failed() && !result.Skipped
		if !created && result.Err != wire.ErrNoAuth {
			continue
		}
		guard.Allows(s.Path, access.Create)
		if r := guard.Take(); r.UnlessExists && r.Trial == created {
			return r, true
		}
	}
	return access.Refusal{}, false
}

// restrictable yields the createIfNotExists steps that Restrict checks, with their indexes.
func (txn *Transaction) restrictable(yield func(int, Step) bool) {
	index := 0
	for s := range txn.Steps {
		if index == stepSetMax || s.isRestrictable(index) && !yield(index, *s) {
			return
		}
		index++
	}
}

func (s *Step) isRestrictable(index int) bool {
	return s.Op == wire.OpCreateIfNotExists && index < stepSetMax
}

// needAt returns what the access rules must allow before the step with this index is proposed.
func (s *Step) needAt(index int) access.Need {
	if s.isRestrictable(index) {
		return access.Pass // its result reveals whether the znode exists
	}
	return s.need()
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
