package clients

import (
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// catchUpTime is how long a server that only lags may need to apply what a client has seen on another one.
const catchUpTime = 2 * time.Second

// missingZxid is a zxid that a client has seen and this server had not applied, and when that client connected.
type missingZxid struct {
	seen zxid.Zxid
	at   time.Duration
}

// isAhead reports whether a client has seen a transaction that this server has not applied, so that it must be refused.
func (c *Conn) isAhead(seen zxid.Zxid) bool {
	applied := c.s.state.Applied()
	if seen <= applied {
		return false
	}
	c.s.Counters.Ahead.Add(1)
	if c.s.mayOnlyLag(seen, applied) {
		return true
	}
	cause := fmt.Errorf("the client has seen %s, and this server %s; unless this server only lags, the cluster has lost data: "+
		"see 'zabkeeper backup restore --help'", seen, applied)
	c.s.refused("a client was refused, because it has seen a later zxid than this server",
		refusal{client: c.remote, cause: cause, metric: "clients_ahead_refused"})
	return true
}

// mayOnlyLag reports whether the usual lag can explain that a client is ahead. Every follower of a healthy cluster is a few
// transactions behind at times, so that is worth a warning only once the server has failed to catch up.
func (s *Service) mayOnlyLag(seen, applied zxid.Zxid) bool {
	if seen.Epoch() != applied.Epoch() {
		return false
	}
	now := s.host.Now()
	s.logLock.Lock()
	defer s.logLock.Unlock()
	if applied >= s.missingZxid.seen {
		s.missingZxid = missingZxid{seen, now}
	}
	return now-s.missingZxid.at < catchUpTime
}
