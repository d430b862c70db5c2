package handshake

import (
	"maps"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/wire"
)

// sessionFitsMemoryLimit reports whether the memory limit for sessions lets the client have the session that it asks for. An
// existing session is never refused. Beyond the limit, there is a reserve for addresses that ask for few sessions, and
// a further reserve for operators.
func (a *Admitter) sessionFitsMemoryLimit(req *wire.ConnectRequest, who *identity.Client) bool {
	limit := a.opt.SessionsBytesMax
	if req.SessionID != 0 || limit == 0 {
		return true
	}
	bytes := a.opt.SessionsBytes()
	if bytes <= limit/2 {
		return true
	}
	askedForFew := a.sessionRequests.countAndCheckAllowance(who.Address(), a.host.Now())
	if bytes <= limit {
		return true
	}
	if askedForFew && bytes <= limit+limit/8 {
		return true
	}
	if bytes <= limit+limit/4 && (req.Operator || who.May(auth.Manage)) {
		return true
	}
	who.LogRefusal(clientlog.SessionsFull, clientlog.Details{Limit: limit})
	return false
}

// sessionRequests counts how often each address has asked for a new session in the current period. Counting connections
// would not do, because a client that leaks sessions may have no connection left.
type sessionRequests struct {
	mu     sync.Mutex
	since  time.Duration
	counts map[string]int
}

const (
	sessionRequestsPeriod    = time.Minute
	sessionRequestsAllowance = 20
	sessionRequestsMax       = 4096 // the most addresses that are counted
)

// countAndCheckAllowance counts a request, and reports whether the address is still within its allowance.
func (n *sessionRequests) countAndCheckAllowance(address string, now time.Duration) (few bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.counts == nil || now-n.since >= sessionRequestsPeriod {
		// An address that has asked for many sessions begins the new period with its allowance used up, so that it
		// cannot take the reserve again.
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

// NewSessionCountsByAddress returns how many new sessions each address has asked for lately. Requests count only while the
// sessions use more than half of their memory limit.
func (a *Admitter) NewSessionCountsByAddress() map[string]int {
	n := &a.sessionRequests
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.counts)
}
