package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// EraseAuthIDs returns the body of a write in which the ID of each ACL entry with the scheme auth has been emptied.
// Apply ignores that ID, but many programs put USER:PASSWORD there, and the log would store it. The result for a
// malformed body is unspecified. EraseAuthIDs never changes the argument 'body'; it makes a copy if necessary.
func EraseAuthIDs(op wire.OpCode, body []byte) []byte {
	switch {
	case op == wire.OpMulti && mayHaveAuthEntry(body):
		return eraseInMulti(body)
	case operationOf(op).record.hasACL() && mayHaveAuthEntry(body):
		return appendErased(nil, op, body)
	}
	return body
}

// mayHaveAuthEntry reports whether body may contain an ACL entry with the scheme auth. It searches for the scheme's
// name, preceded by the last byte of its length, which is faster than decoding the request.
func mayHaveAuthEntry(body []byte) bool { return bytes.Contains(body, []byte("\x04"+schemeAuth)) }

func (t recordType) hasACL() bool {
	return t == recordCreate || t == recordCreateTTL || t == recordSetACL
}

func eraseInMulti(body []byte) []byte {
	erased := make([]byte, 0, len(body))
	uncopied := body
	m := wire.NewMultiReader(body)
	for op, more := m.Next(); more; op, more = m.Next() {
		start := m.Rest()
		var s Step
		s.decode(&m.Reader, op)
		if operationOf(op).record.hasACL() {
			erased = append(erased, consumed(uncopied, start)...)
			erased = appendErased(erased, op, consumed(start, m.Rest()))
			uncopied = m.Rest()
		}
	}
	return append(erased, uncopied...)
}

// appendErased appends a record that has an ACL.
func appendErased(dst []byte, op wire.OpCode, record []byte) []byte {
	r := wire.NewReader(record)
	r.Buffer() // the path
	if operationOf(op).record != recordSetACL {
		r.Buffer() // the data
	}
	beforeACL := consumed(record, r.Rest())
	list := r.ACLs()
	if list.Len() == 0 {
		return append(dst, record...)
	}
	dst = append(dst, beforeACL...)
	dst = wire.AppendInt(dst, int32(list.Len()))
	for e := range list.All {
		// A null or empty ID has no secret, so it is left as it is.
		if string(e.Scheme) == schemeAuth && len(e.ID) > 0 {
			e.ID = []byte{}
		}
		dst = e.Append(dst)
	}
	return append(dst, r.Rest()...)
}

// consumed returns the bytes that a wire.Reader has read between two calls of Rest. The arguments are the results of
// the earlier and the later call.
func consumed(before, after []byte) []byte { return before[:len(before)-len(after)] }
