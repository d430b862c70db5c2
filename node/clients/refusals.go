package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// refusalLogInterval is how often each kind of refusal is logged.
const refusalLogInterval = time.Minute

// refusal has the details of a log entry about a client that was refused or disconnected.
type refusal struct {
	client  string
	path    string
	size    int64 // 0 to leave it out
	limit   int64
	setting string // what an operator can change; "" for nothing
	metric  string // counts all refusals of this kind; "" for none
	cause   error
	code    diagnosis.Code // "" for none
}

// refused logs why a client was refused or disconnected, at most once a minute for each message. Any lock may be held.
func (s *Service) refused(message string, r refusal) {
	now := s.host.Now()
	s.logLock.Lock()
	last, loggedBefore := s.loggedAt[message]
	due := !loggedBefore || now-last >= refusalLogInterval
	if due {
		s.loggedAt[message] = now
	}
	s.logLock.Unlock()
	if !due {
		return
	}
	s.logLater(func() {
		e := s.opt.Log.Warn().Str("client", r.client)
		if r.metric == "growth_refused" {
			e.EmbedObject(diagnosis.MemoryFull)
		}
		e.EmbedObject(r.code)
		if r.cause != nil {
			e.Err(r.cause)
		}
		if r.path != "" {
			e.Str("path", printablePath(r.path))
		}
		if r.size > 0 {
			e.Int64("size", r.size)
		}
		if r.limit > 0 {
			e.Int64("limit", r.limit)
		}
		if r.setting != "" {
			e.Str("setting", r.setting)
		}
		if r.metric == "" {
			e.Msg(message + "; further ones are not logged for a minute")
			return
		}
		e.Str("metric", r.metric).Msg(message + "; for a minute, further ones are only counted")
	})
}

// errNoAnswer is a result that makes the server close the connection instead of answering. Libraries retry after that, and their
// recipes start again, but they take every error as final.
const errNoAnswer = wire.ErrConnectionLoss

// refusedWrite reports a write that failed because of a limit, and gives the result an error that the client can handle. The state
// is locked, and mu is held.
func (c *Conn) refusedWrite(txn *tree.Transaction, res *tree.Result) {
	if res.Err == wire.ErrNoAuth && (txn.Op == tree.OpReconfig || isInvitation(txn.Op, txn.Body)) {
		_ = c.requireAdmission(auth.Manage) // logs why the client is no operator, so that the ACL had to decide
	}
	if why, refused := txn.Refused(); refused && res.Err == wire.ErrMarshalling {
		c.refusedByLeader(why, res)
		return
	}
	index, failed := failedResult(res)
	if failed.Err != wire.ErrQuotaExceeded && failed.Err != wire.ErrLimitExceeded {
		return
	}
	step, ok := stepAt(txn, index)
	if !ok {
		return
	}
	if failed.Err == wire.ErrQuotaExceeded {
		c.s.Counters.QuotaExceeded.Add(1)
		c.s.Counters.Namespaces.exceeded(step.Path)
		c.s.refused("a write was refused, because it exceeds a quota", refusal{client: c.remote, path: string(step.Path),
			size: int64(len(txn.Body)), setting: "the quota of its path (zabkeeper shell: listquota)", metric: "quota_exceeded"})
		return
	}
	if res.Cost > tree.TransactionCostMax {
		c.s.Counters.TooCostly.Add(1)
		c.s.refused("a write was refused, because it changes too much for one transaction; make several of it", refusal{
			client: c.remote, size: int64(res.Cost), limit: tree.TransactionCostMax, metric: "large_writes_refused"})
	} else if step.Flags.Ephemeral() {
		c.s.Counters.TooManyOwned.Add(1)
		owned := c.s.state.Current().Tree.EphemeralsOf(txn.Session)
		c.s.refused("a client could not create an ephemeral znode, because its session has too many; use several sessions",
			refusal{client: c.remote, limit: int64(owned), metric: "ephemerals_refused"})
	}
	usesExtensions := c.reader.ReplyBytesMax > 0 || step.Op >= wire.OpDeleteRecursive
	if !usesExtensions {
		failed.Err = wire.ErrMarshalling // ZooKeeper's clients fail with an internal error if they do not know a code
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

func (c *Conn) refusedByLeader(why tree.Refusal, res *tree.Result) {
	switch why {
	case tree.RefusedGrowth:
		c.refuseGrowth(PartTree, 0)
		res.Err = c.memoryLimitCode()
	case tree.RefusedShare:
		c.refuseGrowth(PartTree, 0)
		res.Err = c.memoryLimitCode()
		c.reconnectBelow(PartTree, c.s.treeResumeBytes())
	case tree.RefusedReserve:
		c.s.Counters.GrowthRefused[PartTree].Add(1)
		c.s.refused("a client was disconnected, because the tree is full and the reserve for locks is used up; "+
			"delete znodes, or raise the limit", refusal{client: c.remote, setting: PartTree.setting(), metric: "growth_refused"})
		res.Err = errNoAnswer
	case tree.RefusedWrap:
		c.s.refused("a write was refused, because it would make a version -1, which means any; "+
			"delete the znode and create it again", refusal{client: c.remote})
	case tree.RefusedTooLong:
		c.s.refused("a write was refused, because it is too long for the log", refusal{client: c.remote})
	case tree.RefusedOvertaken: // never a write
	}
}

// treeResumeBytes returns the bytes below which a tree that is full now accepts growth again. The leader's limit may be lower than this
// server's. The state is locked.
func (s *Service) treeResumeBytes() int64 {
	full := s.state.Current().Tree.Bytes()
	if s.opt.TreeBytesMax > 0 {
		full = min(full, s.opt.TreeBytesMax)
	}
	return full - full/32
}

// noteGrowth accounts for a write that has succeeded. mu is held.
func (c *Conn) noteGrowth(res *tree.Result) {
	if res.Grown != 0 {
		c.treeGrowth.Add(res.Grown)
	}
	if res.OverQuota != "" {
		c.s.refused("a write exceeds a quota, but was accepted; only hard quotas refuse writes, and only with enforce_quota",
			refusal{client: c.remote, path: res.OverQuota})
	}
}

// HandshakeFailed reports a client whose TLS handshake failed.
func (s *Service) HandshakeFailed(client string, err error) {
	s.Counters.BadHandshakes.Add(1)
	s.refused("a client's TLS handshake failed", refusal{client: client, cause: err, setting: "[tls]",
		metric: "unsuccessful_handshake"})
}
