package tree

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/wire"
)

// CheckKnown returns an error if the transaction uses a feature that only a later release knows. This release's Apply
// would report such a transaction as failed, although servers of the later release have applied it. A server of any
// release refuses a request with a feature that it does not know before the request is proposed, so a client cannot
// cause this error.
func (txn *Transaction) CheckKnown() error {
	if _, refused := txn.Refused(); refused { // a refused transaction fails in every release
		return nil
	}
	if feature := txn.unknownFeature(); feature != "" {
		return &formats.UnknownError{What: "a committed write", Feature: feature}
	}
	return nil
}

func (txn *Transaction) unknownFeature() string {
	r := wire.NewReader(txn.Body)
	switch txn.Op {
	// These are not in the table of operations, because clients never send them.
	case OpAttachSession, OpSetConfig, OpSetFormat:
		return ""
	case OpMulti:
		return unknownInMulti(txn.Body)
	case OpMirror:
		if step := r.Int(); int(step) >= len(mirrorSteps) {
			return fmt.Sprintf("step %d of a copy", step)
		}
		return ""
	}
	if txn.Op.operation() == &noOperation {
		return fmt.Sprintf("operation %d", txn.Op)
	}
	return unknownInStep(&r, txn.Op.code())
}

func unknownInMulti(body []byte) string {
	m := wire.NewMultiReader(body)
	for op, more := m.Next(); more; op, more = m.Next() {
		if operationOf(op).usage == alone {
			return fmt.Sprintf("operation %d in a multi", op)
		}
		if feature := unknownInStep(&m.Reader, op); feature != "" {
			return feature
		}
	}
	return ""
}

func unknownInStep(r *wire.Reader, op wire.OpCode) string {
	var s Step
	s.decode(r, op)
	if r.OK() && !s.Flags.Valid() {
		return fmt.Sprintf("create mode %d", s.Flags)
	}
	return ""
}
