package identity

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/internal/security/access"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Super are the identities of transactions that the server makes for operators.
var Super = tree.NewIdentities([]tree.Identity{tree.Super})

// ForbiddenWrite describes a write that an access rule objects to. It is kept until the write is answered. The rule is
// either enforced, or in dry-run mode (trial = true).
type ForbiddenWrite struct {
	refusal   access.Refusal
	op        wire.OpCode
	step      int32 // the index of the refused operation in a multi
	mayExist  bool  // see tree.Forbidden
	auditName string
}

// Enforced reports whether the write must not be proposed. It is false for nil.
func (f *ForbiddenWrite) Enforced() bool { return f != nil && !f.refusal.Trial }

// OperationIndex returns the index of the refused operation in a multi.
func (f *ForbiddenWrite) OperationIndex() int32 { return f.step }

// DependsOnExistence reports whether the result depends on whether the znode exists.
func (f *ForbiddenWrite) DependsOnExistence() bool { return f.mayExist }

// CheckWriteAccessRules applies the access rules to a well-formed write. It returns nil if the write simply proceeds: either no
// rule objects, or only a dry-run rule does and its objection does not depend on the tree. It logs a refusal at once,
// unless the outcome depends on whether the znode exists; ReportForbiddenWrite then logs it. For the function 'exists', see
// tree.CheckAccess.
func (c *Client) CheckWriteAccessRules(code wire.OpCode, body []byte, exists func(path []byte) bool) *ForbiddenWrite {
	guard := c.RefreshAccessGuard()
	if guard == nil {
		return nil
	}
	op, _ := tree.OpFor(code)
	if ChangesMembership(op, body) && c.May(auth.Manage) {
		return nil
	}
	step := tree.CheckAccess(guard, code, body, exists)
	if step == nil {
		return nil
	}
	f := &ForbiddenWrite{refusal: guard.Take(), op: code, step: step.Index, mayExist: step.MayExist, auditName: op.AuditName()}
	if f.mayExist {
		return f
	}
	c.reportRefusal(code.String(), f.refusal)
	if f.refusal.Trial {
		return nil
	}
	return f
}

// ReportForbiddenWrite finishes the logging of a forbidden write, once all earlier requests are answered. The argument 'found' tells
// whether its znode existed. It returns true if the write does not count as refused, and the client just gets
// ErrNodeExists.
func (c *Client) ReportForbiddenWrite(f *ForbiddenWrite, found bool) (exists bool) {
	if f.mayExist && found {
		return true
	}
	if f.mayExist {
		c.reportRefusal(f.op.String(), f.refusal)
	}
	if !f.refusal.Trial {
		c.auditRefusal(f.auditName, f.refusal)
	}
	return false
}

// ReportLateRefusal logs a createIfNotExists that the access rules object to only because its znode turned out to be
// missing. It returns true if the audit log needs no other entry for the transaction.
func (c *Client) ReportLateRefusal(txn *tree.Transaction, res *tree.Result) (audited bool) {
	refusal, found := txn.LateRefusal(c.RefreshAccessGuard(), res)
	if !found {
		return false
	}
	c.reportRefusal(txn.Op.String(), refusal)
	if !refusal.Trial {
		c.auditRefusal(txn.Op.AuditName(), refusal)
	}
	return !refusal.Trial
}

// SetSessionAndIdentities gives a transaction the client's session and identities. If an operator copies a cluster or invites a server,
// the transaction gets the identity of the super user instead of the operator's own.
func (c *Client) SetSessionAndIdentities(txn *tree.Transaction) {
	txn.Session = c.reader.Session
	txn.Identities = c.reader.Identities
	if txn.Op == tree.OpMirror || (isInvitation(txn.Op, txn.Body) && c.May(auth.Manage)) {
		txn.Identities = Super
	}
	if txn.Op == tree.OpReconfig && c.May(auth.Manage) {
		txn.Settings = tree.SettingOperator
	}
}

// ChangesMembership reports whether a write changes the members or invites a server.
func ChangesMembership(op tree.Op, body []byte) bool {
	return op == tree.OpReconfig || isInvitation(op, body)
}

// isInvitation reports whether a write creates the znode that permits a new server to join the cluster.
func isInvitation(op tree.Op, body []byte) bool {
	if op != tree.OpCreateTTL && op != tree.OpCreate2 {
		return false
	}
	r := wire.NewReader(body)
	return bytes.HasPrefix(r.Buffer(), []byte(tree.PathInvitations))
}
