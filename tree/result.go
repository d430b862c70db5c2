package tree

import (
	"github.com/zabkeeper/zabkeeper/wire"
)

// OpResult is the outcome of one operation.
type OpResult struct {
	Type  wire.OpCode // in a multi: the type of its result
	Err   wire.ErrorCode
	Path  string    // for create and setACL
	Stat  wire.Stat // for the same operations and setData
	Count int32     // nodes deleted by deleteRecursive, or parents created by createParents

	// Skipped is set if one of ClickHouse Keeper's writes has succeeded, but has found nothing to create or to remove.
	Skipped bool
}

// Result is the outcome of a transaction. A caller reuses one Result for every Apply.
type Result struct {
	OpResult
	Op          Op
	Target      []byte // for an operation on one znode: its path and the size of its data, as in the transaction
	DataBytes   int
	Session     Session    // complete if a session transaction succeeded, otherwise only the ID
	Ephemerals  []string   // paths of the nodes that closeSession removed
	Multi       []OpResult // for a multi that could be decoded
	MultiFailed bool       // no operation of the multi was applied
	Config      []byte     // for setConfig: the new text
	Mirror      wire.MirrorResponse
	Outdated    []uint64 // for OpMirror: sessions that the origin server must close
	Cost        int      // in the units of TransactionCostMax, at least 1
	Grown       int64    // what the transaction added to Tree.Bytes; negative if the tree shrank
	OverQuota   string   // the path of a quota that the transaction was allowed to exceed; empty during a replay
	FullQuota   string   // the path of the hard quota that has refused the transaction
}

func (r *Result) reset(op Op, session uint64) {
	*r = Result{Op: op, Multi: r.Multi[:0], Session: Session{ID: session}}
}

// Failed reports whether the transaction ended with an error, and so changed nothing.
func (r *Result) Failed() bool { return r.Err != wire.OK || r.MultiFailed }

// AppendReply appends the body of the reply to the client's operation op, or nothing if
// the header has an error.
func (r *Result) AppendReply(dst []byte, op wire.OpCode) []byte {
	if r.Err != wire.OK {
		return dst
	}
	switch reply := operationOf(op).reply; reply {
	case replyConfig:
		return r.Stat.Append(wire.AppendBuffer(dst, r.Config))
	case replyResults:
		for i := range r.Multi {
			dst = r.Multi[i].appendMulti(dst)
		}
		return wire.AppendMultiEnd(dst)
	case replyMirror:
		return r.Mirror.Append(dst)
	default:
		return r.appendStep(dst, reply)
	}
}

// appendStep appends the reply to an operation on one znode.
func (r *OpResult) appendStep(dst []byte, reply replyType) []byte {
	switch reply {
	case replyPath:
		return wire.AppendString(dst, r.Path)
	case replyPathStat:
		return r.Stat.Append(wire.AppendString(dst, r.Path))
	case replyPathStatCount:
		return wire.AppendInt(r.Stat.Append(wire.AppendString(dst, r.Path)), r.Count)
	case replyStat:
		return r.Stat.Append(dst)
	case replyCount:
		return wire.AppendInt(dst, r.Count)
	case replyEmpty, replyConfig, replyResults, replyMirror:
	}
	return dst
}

func (r *OpResult) appendMulti(dst []byte) []byte {
	if r.Type == wire.OpError {
		return wire.AppendMultiError(dst, r.Err)
	}
	return r.appendStep(wire.AppendMultiResult(dst, r.Type), operationOf(r.Type).reply)
}
