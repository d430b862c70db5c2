package zookeeper

import "github.com/zabkeeper/zabkeeper/wire"

// Transaction is an entry of ZooKeeper's log.
type Transaction struct {
	Session uint64 // the session of the client that sent the request
	Cxid    int32  // the client's number for the request
	Zxid    int64
	TimeMs  int64
	Op      wire.OpCode
	body    []byte
}

// Decode reads an entry, which consists of a header and a record that depends on Op. In newer logs a digest of the tree
// follows, and Decode ignores that digest. It returns false if the entry is malformed.
func (t *Transaction) Decode(b []byte) bool {
	r := wire.NewReader(b)
	t.Session, t.Cxid, t.Zxid, t.TimeMs = uint64(r.Long()), r.Int(), r.Long(), r.Long()
	t.Op, t.body = wire.OpCode(r.Int()), r.Rest()
	if !r.OK() {
		return false
	}
	switch t.Op {
	case wire.OpError, wire.OpCloseSession:
		return true
	case wire.OpCreateSession:
		return len(t.body) >= 4
	case wire.OpMulti:
		return t.checkMulti()
	}
	var c Change
	return c.decode(t.Op, &r)
}

// Err returns the error code of an OpError, which changes nothing.
func (t *Transaction) Err() wire.ErrorCode {
	r := wire.NewReader(t.body)
	return wire.ErrorCode(r.Int())
}

// TimeoutMs returns the session timeout of an OpCreateSession.
func (t *Transaction) TimeoutMs() int32 {
	r := wire.NewReader(t.body)
	return r.Int()
}

// Change is a transaction's change to one znode. Only the fields that Op needs are set.
type Change struct {
	Op         wire.OpCode
	Path, Data []byte
	ACL        wire.ACLs
	Kind       wire.NodeKind // of a new node
	// Created is how many children the parent has ever had, including the new node. It is -1 if an old log lacks it.
	Created int64
	TTLMs   int64
	Version int32 // the new version, of the data or the ACL
}

// Changes yields the transaction's changes to znodes, in order. Each change is valid only until the next one. A multi
// in which a step failed changes nothing.
func (t *Transaction) Changes(yield func(*Change) bool) {
	if !t.failed() {
		t.Attempted(yield)
	}
}

// failed reports whether a step of a multi failed. ZooKeeper logs the earlier steps unchanged, and logs an OpError for
// the failed step and for each later one.
func (t *Transaction) failed() bool {
	if t.Op != wire.OpMulti {
		return false
	}
	r := wire.NewReader(t.body)
	for n := r.Int(); n > 0 && r.OK(); n-- {
		if wire.OpCode(r.Int()) == wire.OpError {
			return true
		}
		r.Buffer()
	}
	return false
}

// Outcome replaces the log entry of a failed multi with an OpError that has the same zxid. Like the failed multi, that
// entry changes nothing. Outcome returns any other entry unchanged.
func Outcome(entry []byte) []byte {
	var t Transaction
	if !t.Decode(entry) || !t.failed() {
		return entry
	}
	return AppendTransaction(nil, &t, nil)
}

// Attempted is like Changes, but for a multi that failed, it yields the steps before the failure.
func (t *Transaction) Attempted(yield func(*Change) bool) {
	var change Change
	r := wire.NewReader(t.body)
	switch t.Op {
	case wire.OpError, wire.OpCreateSession:
		return
	case wire.OpCloseSession: // contains the session's ephemeral nodes since ZooKeeper 3.6
		for path := range r.Strings().All {
			if change = (Change{Op: wire.OpDelete, Path: path}); wire.CheckPath(path) == wire.OK && !yield(&change) {
				return
			}
		}
		return
	case wire.OpMulti:
	default:
		if change.decode(t.Op, &r) {
			yield(&change)
		}
		return
	}
	for range r.Int() {
		op := wire.OpCode(r.Int())
		if op == wire.OpError {
			return
		}
		step := wire.NewReader(r.Buffer())
		if change.decode(op, &step) && !yield(&change) {
			return
		}
	}
}

// checkMulti reports whether every step of a multi can be decoded.
func (t *Transaction) checkMulti() bool {
	var c Change
	r := wire.NewReader(t.body)
	for n := r.Int(); n > 0 && r.OK(); n-- {
		op := wire.OpCode(r.Int())
		step := wire.NewReader(r.Buffer())
		if r.OK() && op != wire.OpError && !c.decode(op, &step) {
			return false
		}
	}
	return r.OK()
}

// decode reads the record of a change.
func (c *Change) decode(op wire.OpCode, r *wire.Reader) bool {
	*c = Change{Op: op, Path: r.Buffer()}
	switch op {
	case wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL:
		c.Data, c.ACL = r.Buffer(), r.ACLs()
		switch op {
		case wire.OpCreateContainer:
			c.Kind = wire.NodeContainer
		case wire.OpCreateTTL:
			c.Kind = wire.NodeTTL
		default:
			if r.Bool() {
				c.Kind = wire.NodeEphemeral
			}
		}
		c.Created = -1
		if len(r.Rest()) >= 4 { // missing before ZooKeeper 3.4
			c.Created = int64(r.Int())
		}
		if op == wire.OpCreateTTL {
			c.TTLMs = r.Long()
		}
	case wire.OpDelete, wire.OpDeleteContainer:
	case wire.OpSetData, wire.OpReconfig:
		c.Data, c.Version = r.Buffer(), r.Int()
	case wire.OpSetACL:
		c.ACL, c.Version = r.ACLs(), r.Int()
	case wire.OpCheck:
		c.Version = r.Int()
	default:
		return false
	}
	return r.OK() && wire.CheckPath(c.Path) == wire.OK
}

// AppendTransaction appends an entry in the format that Decode reads. Without changes, it appends an OpError, which
// only uses up the zxid.
func AppendTransaction(dst []byte, t *Transaction, changes []Change) []byte {
	op := wire.OpMulti
	switch len(changes) {
	case 0:
		op = wire.OpError
	case 1:
		op = changes[0].Op
	}
	dst = t.appendHeader(dst, op)
	switch op {
	case wire.OpError:
		return wire.AppendInt(dst, int32(wire.ErrSystem))
	case wire.OpMulti:
		dst = wire.AppendInt(dst, int32(len(changes)))
		for i := range changes {
			dst = wire.AppendBuffer(wire.AppendInt(dst, int32(changes[i].Op)), changes[i].append(nil))
		}
		return dst
	}
	return changes[0].append(dst)
}

// AppendCreateSession appends the entry that creates a session.
func AppendCreateSession(dst []byte, t *Transaction, timeoutMs int32) []byte {
	return wire.AppendInt(t.appendHeader(dst, wire.OpCreateSession), timeoutMs)
}

// AppendCloseSession appends the entry that closes a session and deletes its ephemeral znodes.
func AppendCloseSession(dst []byte, t *Transaction, ephemerals []string) []byte {
	dst = wire.AppendInt(t.appendHeader(dst, wire.OpCloseSession), int32(len(ephemerals)))
	for _, path := range ephemerals {
		dst = wire.AppendString(dst, path)
	}
	return dst
}

func (t *Transaction) appendHeader(dst []byte, op wire.OpCode) []byte {
	dst = wire.AppendInt(wire.AppendLong(dst, int64(t.Session)), t.Cxid)
	return wire.AppendInt(wire.AppendLong(wire.AppendLong(dst, t.Zxid), t.TimeMs), int32(op))
}

// append appends the record of a change.
func (c *Change) append(dst []byte) []byte {
	dst = wire.AppendBuffer(dst, c.Path)
	switch c.Op {
	case wire.OpSetData:
		return wire.AppendInt(wire.AppendBuffer(dst, c.Data), c.Version)
	case wire.OpSetACL:
		return wire.AppendInt(append(dst, c.ACL.Bytes()...), c.Version)
	case wire.OpDelete:
		return dst
	}
	dst = append(wire.AppendBuffer(dst, c.Data), c.ACL.Bytes()...)
	if c.Op == wire.OpCreate {
		dst = wire.AppendBool(dst, c.Kind == wire.NodeEphemeral)
	}
	dst = wire.AppendInt(dst, int32(c.Created))
	if c.Op == wire.OpCreateTTL {
		dst = wire.AppendLong(dst, c.TTLMs)
	}
	return dst
}
