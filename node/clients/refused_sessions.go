package clients

import (
	"sync"

	"github.com/zabkeeper/zabkeeper/tree"
)

// refusedSessionsMax bounds refusedSessions. The end of a session that does not fit counts as an ordinary expiry.
const refusedSessionsMax = 10_000

// refusedSessions are the sessions whose clients were disconnected for their logins before they had done anything. The leader
// learns of them, because reporting their expiries would send operators looking for a client that has stalled. They are not closed,
// because a client may come back with another login.
type refusedSessions struct {
	mu  sync.Mutex
	ids []uint64
}

// noteRefusedLogin is called before the reply that refuses a login. mu is held.
func (c *Conn) noteRefusedLogin() {
	if c.terms.local || c.terms.zxidAdvanced || c.attempt.RequestedSession().ID != 0 {
		return
	}
	r := &c.s.refused
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ids) < refusedSessionsMax {
		r.ids = append(r.ids, c.session.Load())
	}
}

// takeReports returns the sessions with their marks, and forgets them.
func (r *refusedSessions) takeReports() (reports []uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range r.ids {
		reports = append(reports, tree.LoginRefusedMark, id)
	}
	r.ids = nil
	return reports
}
