package dialect

import (
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrNoReply is a result that makes the server close the connection instead of replying. After a lost connection,
// client libraries retry and their recipes start again, whereas they treat every error code as final.
const ErrNoReply = wire.ErrConnectionLoss

// MemoryLimitErrorCode returns the error for a request that a memory limit refuses.
func (c *Client) MemoryLimitErrorCode() wire.ErrorCode {
	if c.reader.ReplyBytesMax == 0 {
		return wire.ErrMarshalling // ZooKeeper's clients before 3.7 fail with an internal error on ErrQuotaExceeded
	}
	return wire.ErrQuotaExceeded
}

// LogAndTranslateFailure logs a write that has failed because of a limit, and gives the result an error that the client can
// handle. It returns true if the client must reconnect once the tree has space again. The state is locked.
func (c *Client) LogAndTranslateFailure(txn *tree.Transaction, res *tree.Result, t *tree.Tree) (reconnectLater bool) {
	if res.Err == wire.ErrNoAuth && identity.ChangesMembership(txn.Op, txn.Body) {
		// An operator would not have been refused by the ACL. Call Require just to log why this client is not an
		// operator.
		_ = c.who.Require(auth.Manage)
	}
	if why, refused := txn.Refused(); refused && res.Err == wire.ErrMarshalling {
		c.translateLeaderRefusal(why, res, t)
		return why == tree.RefusedShare
	}
	index, failed := failedResult(res)
	if failed.Err != wire.ErrQuotaExceeded && failed.Err != wire.ErrLimitExceeded {
		return false
	}
	step, ok := stepAt(txn, index)
	if !ok {
		return false
	}
	if failed.Err == wire.ErrQuotaExceeded {
		counters.CountQuotaExceeded(&c.settings.Log.Counters().Namespaces, step.Path)
		c.who.LogRefusal(clientlog.QuotaExceeded, clientlog.Details{Path: string(step.Path), Size: int64(len(txn.Body))})
		return false
	}
	if res.Cost > tree.TransactionCostMax {
		c.who.LogRefusal(clientlog.TooCostly, clientlog.Details{Size: int64(res.Cost), Limit: tree.TransactionCostMax})
	} else if step.Flags.Ephemeral() {
		c.who.LogRefusal(clientlog.TooManyEphemerals, clientlog.Details{Limit: int64(t.EphemeralsOf(txn.Session))})
	}
	usesExtensions := c.reader.ReplyBytesMax > 0 || step.Op >= wire.OpDeleteRecursive
	if !usesExtensions {
		failed.Err = wire.ErrMarshalling // ZooKeeper's clients fail with an internal error if they do not know a code
	}
	return false
}

// translateLeaderRefusal is LogAndTranslateFailure for a write that the leader has refused.
func (c *Client) translateLeaderRefusal(why tree.Refusal, res *tree.Result, t *tree.Tree) {
	full, usedUp := clientlog.TreeFull, clientlog.ReserveUsedUp
	if c.settings.DiskLimit.IsLikelyCauseOfRefusal(t.Bytes(), c.settings.TreeBytesMax) {
		full, usedUp = clientlog.TreeFillsDisks, clientlog.DiskReserveUsedUp
	}
	switch why {
	case tree.RefusedGrowth, tree.RefusedShare:
		c.who.LogRefusal(full, clientlog.Details{})
		res.Err = c.MemoryLimitErrorCode()
	case tree.RefusedReserve:
		c.who.LogRefusal(usedUp, clientlog.Details{})
		if c.SurvivesReconnect() {
			res.Err = ErrNoReply
		}
	case tree.RefusedWrap:
		c.who.LogRefusal(clientlog.VersionWraps, clientlog.Details{})
	case tree.RefusedTooLong:
		c.who.LogRefusal(clientlog.TooLongForLog, clientlog.Details{})
	case tree.RefusedOvertaken: // the leader refuses only attaches in this way, never writes
	}
}

// failedResult returns the result of the step at which a transaction has failed, and its index.
func failedResult(res *tree.Result) (int, *tree.OpResult) {
	for i := range res.Multi {
		if res.Multi[i].Err != wire.OK {
			return i, &res.Multi[i]
		}
	}
	return 0, &res.OpResult
}

func stepAt(txn *tree.Transaction, index int) (_ tree.Step, ok bool) {
	for s := range txn.Steps {
		if index == 0 {
			return *s, true
		}
		index--
	}
	return tree.Step{}, false
}
