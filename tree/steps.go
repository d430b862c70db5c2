package tree

import "github.com/zabkeeper/zabkeeper/wire"

// Step is one operation of a transaction on one znode. Only the fields that Op uses are set, and
// they alias the transaction.
type Step struct {
	Op         wire.OpCode
	Path, Data []byte
	ACL        wire.ACLs
	Flags      wire.CreateFlags
	TTLMs      int64
	Limit      int32
	Czxid      int64
	// Version is the version that the znode must have, if HasVersion is true; -1 means any.
	Version    int32
	HasVersion bool
}

// Grows reports whether the step's operation can enlarge the tree.
func (s *Step) Grows() bool { return s.ACL.Len() > 0 || s.Op == wire.OpSetData }

// decode reads the record of an operation.
func (s *Step) decode(r *wire.Reader, op wire.OpCode) {
	*s = Step{Op: op, HasVersion: true}
	switch op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents:
		var req wire.CreateRequest
		if op == wire.OpCreateTTL || op == wire.OpCreateParents {
			req.DecodeTTL(r)
		} else {
			req.Decode(r)
		}
		s.Path, s.Data, s.ACL, s.Flags, s.TTLMs, s.HasVersion = req.Path, req.Data, req.ACL, req.Flags, req.TTLMs, false
	case wire.OpDelete, wire.OpCheck:
		var req wire.PathVersionRequest
		req.Decode(r)
		s.Path, s.Version = req.Path, req.Version
	case wire.OpSetData:
		var req wire.SetDataRequest
		req.Decode(r)
		s.Path, s.Data, s.Version = req.Path, req.Data, req.Version
	case wire.OpSetACL:
		var req wire.SetACLRequest
		req.Decode(r)
		s.Path, s.ACL, s.Version = req.Path, req.ACL, req.Version
	case wire.OpDeleteRecursive:
		var req wire.DeleteRecursiveRequest
		req.Decode(r)
		s.Path, s.Version, s.Limit = req.Path, req.Version, req.Limit
	case wire.OpCheckCzxid:
		var req wire.CheckCzxidRequest
		req.Decode(r)
		s.Path, s.Czxid, s.Version = req.Path, req.Czxid, req.Version
	case wire.OpCheckNotExists, wire.OpDeleteContainer:
		s.Path, s.HasVersion = r.Buffer(), false
	default:
		r.Fail()
	}
}

// decodeInMulti reads an operation of a multi. It fails if the operation is not allowed there, has no
// path, or has invalid flags.
func (s *Step) decodeInMulti(r *wire.Reader, op wire.OpCode) {
	s.decode(r, op)
	if op == wire.OpSetACL || op == wire.OpDeleteContainer || s.Path == nil || !s.Flags.Valid() {
		r.Fail()
	}
}

// Steps yields the operations of a client's transaction: several for a multi, otherwise one. The
// path of a sequential node has no number yet, because that depends on the state.
func (txn *Transaction) Steps(yield func(*Step) bool) {
	if txn.Op != OpMulti {
		var s Step
		r := wire.NewReader(txn.Body)
		if s.decode(&r, txn.Op.code()); r.OK() && s.Path != nil {
			yield(&s)
		}
		return
	}
	m := wire.NewMultiReader(txn.Body)
	for op, more := m.Next(); more; op, more = m.Next() {
		var s Step
		if s.decodeInMulti(&m.Reader, op); !m.OK() || !yield(&s) {
			return
		}
	}
}
