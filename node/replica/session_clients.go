package replica

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
)

// sessionClients remembers who uses each session, for operators. It is not stored in snapshots, and no decision depends
// on it. A server knows a client if it has applied a transaction with which the client connected or created an
// ephemeral znode.
type sessionClients struct {
	byID   map[uint64]tree.Identities
	closed tree.Identities // the client of the last session that ended
}

// update updates the clients after t has applied a transaction.
func (c *sessionClients) update(t *tree.Tree, txn *tree.Transaction, res *tree.Result) {
	if res.Failed() {
		return
	}
	switch id := res.Session.ID; txn.Op {
	case tree.OpCloseSession:
		c.closed = c.byID[id]
		delete(c.byID, id)
	case tree.OpMirror: // it can remove sessions
		if len(c.byID) > t.SessionCount() {
			maps.DeleteFunc(c.byID, func(id uint64, _ tree.Identities) bool {
				_, live := t.Session(id)
				return !live
			})
		}
	case tree.OpCreateSession, tree.OpAttachSession:
		c.remember(id, txn.Identities)
	case tree.OpSetData, tree.OpSetACL: // these say nothing about the owner, because any session can change an ephemeral znode
	default:
		if id != 0 && createsEphemeral(res, id) {
			c.remember(id, txn.Identities)
		}
	}
}

// createsEphemeral reports whether a result, or one of its parts, describes an ephemeral znode of a session.
func createsEphemeral(res *tree.Result, session uint64) bool {
	if uint64(res.Stat.EphemeralOwner) == session {
		return true
	}
	for i := range res.Multi {
		if uint64(res.Multi[i].Stat.EphemeralOwner) == session {
			return true
		}
	}
	return false
}

func (c *sessionClients) remember(id uint64, ids tree.Identities) {
	if c.byID == nil {
		c.byID = make(map[uint64]tree.Identities)
	}
	// If the request does not name the connecting client, forget the earlier entry, because the client's address may
	// have changed.
	if ids.Empty() {
		delete(c.byID, id)
		return
	}
	c.byID[id] = ids.Remember(c.byID[id])
}

// IdentitiesOf returns what this server knows about the client of a session, which may be nothing.
func (s *State) IdentitiesOf(session uint64) tree.Identities { return s.clients.byID[session] }

// expiryExamples is how many ephemeral znodes an Expiry names.
const expiryExamples = 5

// queueExpiryReport records the end of a session for TakeExpiries, if the session has expired. The leader reports every expiry.
// The leader may not know who the client was, because it has restarted or runs an earlier release. In that case the
// server to which the client was connected reports the expiry too.
func (r *Replica) queueExpiryReport(txn *tree.Transaction, res *tree.Result) {
	if txn.Ending() != tree.Expired {
		return
	}
	client := r.state.clients.closed
	knowsMore := res.Session.Owner == r.opt.Zab.Self && txn.Identities.Empty() && !client.Empty()
	if !r.core.IsLeader() && !knowsMore {
		return
	}
	expiry := tree.Expiry{
		Session:    res.Session,
		Client:     client.Client(),
		Ephemerals: len(res.Ephemerals),
		Examples:   slices.Clone(res.Ephemerals[:min(len(res.Ephemerals), expiryExamples)]),
	}
	if r.expiry != nil {
		due := r.expiry.silences[res.Session.ID]
		expiry.SilenceMs, expiry.LoginRefused = int64(due.silence), due.loginRefused
	}
	r.expired = append(r.expired, expiry)
}

// TakeExpiries returns the expiries that this server should report, since the last call.
func (r *Replica) TakeExpiries() []tree.Expiry {
	ended := r.expired
	r.expired = nil
	return ended
}
