package tree

import (
	"iter"

	"github.com/zabkeeper/zabkeeper/wire"
)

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

	mustExist bool                  // see Transaction.Restrict
	stat      *[wire.StatBytes]byte // what a checkStat expects
}

// Grows reports whether the step's operation can enlarge the tree.
func (s *Step) Grows() bool { return operationOf(s.Op).growth.bytesPerByte() > 0 }

// IsCheck reports whether the step only tests a condition, and so writes nothing.
func (s *Step) IsCheck() bool {
	switch s.Op {
	case wire.OpCheck, wire.OpCheckNotExists, wire.OpCheckCzxid, wire.OpKeeperCheckNotExists, wire.OpCheckStat:
		return true
	}
	return false
}

// decode reads the record of an operation.
func (s *Step) decode(r *wire.Reader, op wire.OpCode) {
	*s = Step{Op: op}
	switch operationOf(op).record {
	case recordCreate:
		var req wire.CreateRequest
		req.Decode(r)
		s.setCreate(&req)
	case recordCreateTTL:
		var req wire.CreateRequest
		req.DecodeTTL(r)
		s.setCreate(&req)
	case recordPath:
		s.Path = r.Buffer()
	case recordPathVersion:
		var req wire.PathVersionRequest
		req.Decode(r)
		s.setTarget(req.Path, req.Version)
	case recordSetData:
		var req wire.SetDataRequest
		req.Decode(r)
		s.setTarget(req.Path, req.Version)
		s.Data = req.Data
	case recordSetACL:
		var req wire.SetACLRequest
		req.Decode(r)
		s.setTarget(req.Path, req.Version)
		s.ACL = req.ACL
	case recordDeleteRecursive:
		var req wire.DeleteRecursiveRequest
		req.Decode(r)
		s.setTarget(req.Path, req.Version)
		s.Limit = req.Limit
	case recordCheckCzxid:
		var req wire.CheckCzxidRequest
		req.Decode(r)
		s.setTarget(req.Path, req.Version)
		s.Czxid = req.Czxid
	case recordCheckStat:
		s.decodeCheckStat(r)
	case recordPathLimit:
		s.Path = r.Buffer()
		s.Limit = int32(min(uint32(r.Int()), wire.DeleteLimitMax))
	case recordOwn:
		r.Fail()
	}
}

func (s *Step) decodeCheckStat(r *wire.Reader) {
	s.setTarget(r.Buffer(), r.Int())
	encoded := r.Rest()
	new(wire.Stat).Decode(r)
	if r.OK() {
		s.stat = (*[wire.StatBytes]byte)(encoded)
	}
}

func (s *Step) setCreate(req *wire.CreateRequest) {
	s.Path = req.Path
	s.Data = req.Data
	s.ACL = req.ACL
	s.Flags = req.Flags
	s.TTLMs = req.TTLMs
}

func (s *Step) setTarget(path []byte, version int32) {
	s.Path = path
	s.Version = version
	s.HasVersion = true
}

// decodeInMulti reads an operation of a multi. It fails if the operation is not allowed there, has no
// path, or has invalid flags.
func (s *Step) decodeInMulti(r *wire.Reader, op wire.OpCode) {
	s.decode(r, op)
	if operationOf(op).usage == alone || s.Path == nil || !s.Flags.Valid() {
		r.Fail()
	}
}

// Steps yields the operations of a client's transaction: several for a multi, otherwise one. The
// path of a sequential node has no number yet, because that depends on the state.
func (txn *Transaction) Steps(yield func(*Step) bool) {
	if txn.Op != OpMulti {
		var s Step
		r := wire.NewReader(txn.Body)
		s.decode(&r, txn.Op.code())
		if r.OK() && s.Path != nil {
			yield(&s)
		}
		return
	}
	m := wire.NewMultiReader(txn.Body)
	for op, more := m.Next(); more; op, more = m.Next() {
		var s Step
		s.decodeInMulti(&m.Reader, op)
		if !m.OK() || !yield(&s) {
			return
		}
	}
}

// Writes yields the path and the length of the data of each step of a multi that is not a check. Unlike Steps, it
// allocates nothing for a step. It stops at the first malformed one.
func Writes(multi []byte) iter.Seq2[[]byte, int] {
	return func(yield func([]byte, int) bool) {
		m := wire.NewMultiReader(multi)
		var s Step
		for op, more := m.Next(); more; op, more = m.Next() {
			s.decodeInMulti(&m.Reader, op)
			if !m.OK() || !s.IsCheck() && !yield(s.Path, len(s.Data)) {
				return
			}
		}
	}
}
