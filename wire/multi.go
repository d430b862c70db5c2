package wire

// MultiHeader precedes every operation and every result of a multi.
type MultiHeader struct {
	Type OpCode
	Done bool
	Err  ErrorCode
}

// Append appends the header.
func (h MultiHeader) Append(dst []byte) []byte {
	return AppendInt(AppendBool(AppendInt(dst, int32(h.Type)), h.Done), int32(h.Err))
}

// Decode reads the header.
func (h *MultiHeader) Decode(r *Reader) {
	h.Type, h.Done, h.Err = OpCode(r.Int()), r.Bool(), ErrorCode(r.Int())
}

// MultiReader iterates over the operations of a multi. Next returns the type of the next operation.
// The caller decodes its record from the embedded Reader before it calls Next again.
type MultiReader struct {
	Reader
	ended bool
}

// NewMultiReader returns a MultiReader over a request body.
func NewMultiReader(b []byte) MultiReader { return MultiReader{Reader: NewReader(b)} }

// Next returns the type of the next operation, or false at the end header or if bytes are missing.
// Err tells the two apart.
func (m *MultiReader) Next() (OpCode, bool) {
	if m.ended || m.bad {
		return 0, false
	}
	var h MultiHeader
	h.Decode(&m.Reader)
	m.ended = h.Done
	return h.Type, m.OK() && !h.Done
}

// AppendMultiOp begins an operation of a request. Its record follows.
func AppendMultiOp(dst []byte, op OpCode) []byte {
	return MultiHeader{Type: op, Err: ErrSystem}.Append(dst)
}

// AppendMultiResult begins a successful result. Its record follows.
func AppendMultiResult(dst []byte, op OpCode) []byte { return MultiHeader{Type: op}.Append(dst) }

// AppendMultiError appends a complete failed result.
func AppendMultiError(dst []byte, code ErrorCode) []byte {
	return AppendInt(MultiHeader{Type: OpError, Err: code}.Append(dst), int32(code))
}

// AppendKeeperError appends a complete failed result as ClickHouse Keeper does: without a body, and with the type of the operation.
func AppendKeeperError(dst []byte, op OpCode, code ErrorCode) []byte {
	return MultiHeader{Type: op, Err: code}.Append(dst)
}

// AppendMultiEnd ends a multi request or reply.
func AppendMultiEnd(dst []byte) []byte {
	return MultiHeader{Type: OpError, Done: true, Err: ErrSystem}.Append(dst)
}

// MultiResult is one result of a multi or multiRead as a client sees it. Only the fields
// that Type uses are set.
type MultiResult struct {
	Type     OpCode
	Err      ErrorCode
	Path     []byte
	Data     []byte
	Stat     Stat
	Children Strings
	Count    int32 // nodes deleted by OpDeleteRecursive, or parents created by OpCreateParents
}

// DecodeMultiResponse calls the given function for every result, in order.
func DecodeMultiResponse(b []byte, each func(*MultiResult)) error {
	m := NewMultiReader(b)
	for {
		op, more := m.Next()
		if !more {
			return m.Err()
		}
		res := MultiResult{Type: op}
		res.decode(&m.Reader)
		if !m.OK() {
			return m.Err()
		}
		each(&res)
	}
}

func (res *MultiResult) decode(r *Reader) {
	switch res.Type {
	case OpCreate, OpCreateIfNotExists:
		res.Path = r.Buffer()
	case OpCreate2:
		res.Path = r.Buffer()
		res.Stat.Decode(r)
	case OpSetData:
		res.Stat.Decode(r)
	case OpGetData:
		res.Data = r.Buffer()
		res.Stat.Decode(r)
	case OpGetChildren:
		res.Children = r.Strings()
	case OpError:
		res.Err = ErrorCode(r.Int())
	case OpDeleteRecursive:
		res.Count = r.Int()
	case OpCreateParents:
		var created CreateParentsResponse
		created.Decode(r)
		res.Path, res.Stat, res.Count = created.Path, created.Stat, created.Parents
	case OpDelete, OpCheck, OpCheckNotExists, OpCheckCzxid, OpKeeperCheckNotExists, OpRemoveRecursive, OpCheckStat, OpTryRemove:
	default:
		r.Fail()
	}
}
