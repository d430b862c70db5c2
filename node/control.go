package node

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Expire asks the leader to end a session, as if it had timed out. The request is lost if there is no leader.
func (n *Node) Expire(session uint64) {
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCloseSession, Origin: n.opt.ID, Session: session})
	n.engine.Do(func(r *replica.Replica) { r.Submit(txn) })
}

// Leads reports whether this server is the leader or a standalone server.
func (n *Node) Leads() bool { return role.Role(n.engine.Role().Mode).Leads() }
