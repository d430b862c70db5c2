package clients

import (
	"maps"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/wire"
)

// refuseGrowth reports that a part has no memory for what a client asked.
func (c *Conn) refuseGrowth(part Part, limit int64) {
	c.s.Counters.GrowthRefused[part].Add(1)
	message := [...]string{
		"a write was refused, because the tree has reached the leader's memory limit; delete znodes, or raise the limit",
		"a watch was refused, because the watches have reached their memory limit",
		"a new session was refused, because the sessions have reached their memory limit",
	}[part]
	c.s.refused(message, refusal{client: c.remote, limit: limit, setting: part.setting(), metric: "growth_refused"})
}

// memoryLimitCode returns the error for a request that a memory limit refuses. mu is held.
func (c *Conn) memoryLimitCode() wire.ErrorCode {
	if c.reader.ReplyBytesMax == 0 {
		return wire.ErrMarshalling // ZooKeeper's clients before 3.7 fail with an internal error at the other code
	}
	return wire.ErrQuotaExceeded
}

// admitsSession reports whether the client may have the session that it asks for. One that exists is never refused. Beyond the
// limit, there is a reserve for addresses that ask for few sessions, and a further one for operators.
func (c *Conn) admitsSession(req *wire.ConnectRequest) bool {
	limit := c.s.opt.SessionsBytesMax
	if req.SessionID != 0 || limit == 0 {
		return true
	}
	bytes := c.s.Memory()[PartSessions].Bytes
	if bytes <= limit/2 {
		return true
	}
	askedForFew := c.s.sessionRequests.add(c.from.Address, c.s.host.Now())
	if bytes <= limit {
		return true
	}
	if askedForFew && bytes <= limit+limit/8 {
		return true
	}
	if bytes <= limit+limit/4 && (req.Operator || c.isAdmitted(auth.Manage)) {
		return true
	}
	c.refuseGrowth(PartSessions, limit)
	return false
}

// sessionRequests counts how often each address has asked for a new session in the current period. An address that leaks sessions
// may have no connection left.
type sessionRequests struct {
	mu     sync.Mutex
	since  time.Duration
	counts map[string]int
}

const (
	sessionRequestsPeriod    = time.Minute
	sessionRequestsAllowance = 20
	sessionRequestsMax       = 4096 // addresses
)

// add counts a request, and reports whether the address is still within its allowance.
func (n *sessionRequests) add(address string, now time.Duration) (few bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.counts == nil || now-n.since >= sessionRequestsPeriod {
		// Addresses that asked for many start with their allowance used up, or they would take the reserve again.
		next := map[string]int{}
		for address, count := range n.counts {
			if count > 2*sessionRequestsAllowance && now-n.since < 2*sessionRequestsPeriod {
				next[address] = sessionRequestsAllowance
			}
		}
		n.since = now
		n.counts = next
	}
	if len(n.counts) < sessionRequestsMax || n.counts[address] > 0 {
		n.counts[address]++
	}
	return n.counts[address] <= sessionRequestsAllowance
}

func (n *sessionRequests) all() map[string]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.counts)
}
