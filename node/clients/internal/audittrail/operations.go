package audittrail

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// LogTransaction records the result of a client's write. As in ZooKeeper, a successful multi gets an entry for each
// operation, a failed one a single entry.
func (t *Trail) LogTransaction(who Actor, txn *tree.Transaction, res *tree.Result) {
	e := t.newEntry(who)
	if res.Failed() {
		e.Result = Failure
	}
	if txn.Op == tree.OpMulti && !res.Failed() {
		index := 0
		for step := range txn.Steps {
			t.logOperation(e, step, &res.Multi[index])
			index++
		}
		return
	}
	if txn.Op != tree.OpMulti {
		for step := range txn.Steps {
			t.logOperation(e, step, &res.OpResult)
			return
		}
	}
	// There is no single znode to name: either a multi has failed, or the leader has refused the write and dropped its
	// body.
	e.Operation = txn.Op.AuditName()
	if e.Operation != "" {
		t.write(e)
	}
}

// logOperation writes the entry for one operation of a transaction. The caller has set the client and the result in e.
func (t *Trail) logOperation(e *Audited, step *tree.Step, res *tree.OpResult) {
	if res.Skipped {
		return
	}
	e.Operation = step.AuditName()
	e.Znode = string(step.Path)
	e.ZnodeType = ""
	e.ACL = ""
	switch e.Operation {
	case "":
		return
	case "create":
		e.ZnodeType = znodeType(step)
		if res.Path != "" { // this path includes the sequence number, if any
			e.Znode = res.Path
		}
	case "setAcl":
		var list []string
		for _, a := range step.ACL.List() {
			list = append(list, a.String())
		}
		e.ACL = strings.Join(list, ",")
	}
	t.write(e)
}

func znodeType(step *tree.Step) string {
	switch f := step.Flags; {
	case step.Op == wire.OpCreateContainer || f == wire.FlagContainer:
		return "container"
	case f.TTL() && f.Sequential():
		return "persistent_sequential_with_ttl"
	case f.TTL():
		return "persistent_with_ttl"
	case f.Ephemeral() && f.Sequential():
		return "ephemeral_sequential"
	case f.Ephemeral():
		return "ephemeral"
	case f.Sequential():
		return "persistent_sequential"
	}
	return "persistent"
}

// LogRefusal records an operation that an access rule has refused.
func (t *Trail) LogRefusal(who Actor, operation string, r access.Refusal) {
	e := t.newEntry(who)
	e.Operation = operation
	e.Znode = r.Path
	e.Result = Failure
	e.AccessRule = r.Rule
	t.write(e)
}

// LogDeletedEphemerals records the ephemeral znodes that were deleted with a session.
func (t *Trail) LogDeletedEphemerals(who Actor, ephemerals []string) {
	e := t.newEntry(who)
	e.Operation = "ephemeralZNodeDeletionOnSessionCloseOrExpire"
	for _, path := range ephemerals {
		e.Znode = path
		t.write(e)
	}
}
