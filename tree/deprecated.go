package tree

import "github.com/zabkeeper/zabkeeper/wire"

// ReadFits reports whether Read would append at most bytesMax bytes, which must be positive.
//
// Deprecated: Use TryRead, which keeps the reply.
func (t *Tree) ReadFits(op wire.OpCode, body []byte, who *Reader, bytesMax int) bool {
	unchanged := *who
	var res ReadResult
	_, needs := t.TryRead(op, body, &unchanged, nil, bytesMax, &res)
	return needs == 0 && !res.TooMuch
}
