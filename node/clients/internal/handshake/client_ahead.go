package handshake

import (
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// catchUpTime is how long a server may need to apply what a client has seen on another server, if it merely lags and no
// data was lost.
const catchUpTime = 2 * time.Second

// missingZxid is a zxid that a client has seen and this server had not applied, and when that client connected.
type missingZxid struct {
	seen zxid.Zxid
	at   time.Duration
}

// isClientAhead reports whether a client has seen a transaction that this server has not applied, so that it must be refused.
func (a *Admitter) isClientAhead(seen zxid.Zxid, who *identity.Client) bool {
	applied := a.state.Applied()
	if seen <= applied {
		return false
	}
	if a.isExplainedByLag(seen, applied) {
		a.log.CountRefusal(clientlog.ClientAhead)
		return true
	}
	cause := fmt.Errorf("the client has seen %s, and this server %s; unless this server only lags, the client comes from "+
		"another cluster, or this cluster has lost data; before you restart the client, see %s", seen, applied, remedy.Procedure)
	who.LogRefusal(clientlog.ClientAhead, clientlog.Details{Cause: cause})
	return true
}

// isExplainedByLag reports whether the usual lag can explain that a client is ahead. Every follower of a healthy cluster is a
// few transactions behind at times, so the server warns only if it has not caught up within catchUpTime.
func (a *Admitter) isExplainedByLag(seen, applied zxid.Zxid) bool {
	if seen.Epoch() != applied.Epoch() {
		return false
	}
	now := a.host.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	if applied >= a.missingZxid.seen {
		a.missingZxid = missingZxid{seen, now}
	}
	return now-a.missingZxid.at < catchUpTime
}
