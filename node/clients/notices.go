package clients

import (
	"sync"
	"time"

	"github.com/rs/zerolog"
)

// Service.refused logs one client a minute for each message. But an operator who introduces rules or changes a password needs the
// list of all clients that are affected. So these lines are limited for each client's identities.

// noticesMax limits the notices in a minute.
const noticesMax = 1000

// notice is what is logged once a minute.
type notice struct {
	message string
	who     string // the client's identities
	rule    string // the path of an access rule; "" for none
	list    string // "read" or "write": the rule's list that would admit the client; or "admin rights"
	command string // a word or an admin command that needs those
}

// firstRequest is the first request that has caused a notice.
type firstRequest struct {
	client, operation, path string
}

type dueNotice struct {
	notice
	firstRequest
}

// notices collects lines for the next sweep. Its lock may be taken while any other is held.
type notices struct {
	mu      sync.Mutex
	logged  map[notice]bool
	since   time.Duration // when logged was last emptied
	due     []dueNotice
	omitted bool // logged was full when another notice came
}

// add reports whether the notice will be logged.
func (ns *notices) add(n notice, o firstRequest) bool {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	if ns.logged[n] {
		return false
	}
	if len(ns.logged) >= noticesMax {
		ns.omitted = true
		return false
	}
	if ns.logged == nil {
		ns.logged = map[notice]bool{}
	}
	ns.logged[n] = true
	ns.due = append(ns.due, dueNotice{n, o})
	return true
}

// forget lets all notices be logged again.
func (ns *notices) forget() {
	ns.mu.Lock()
	defer ns.mu.Unlock()
	ns.logged = nil
}

// write logs the new notices. The caller holds no lock.
func (ns *notices) write(log *zerolog.Logger, now time.Duration) {
	ns.mu.Lock()
	due, omitted := ns.due, false
	ns.due = nil
	if now-ns.since >= refusalLogInterval {
		omitted = ns.omitted
		ns.logged = nil
		ns.since = now
		ns.omitted = false
	}
	ns.mu.Unlock()
	for _, n := range due {
		e := log.Warn().Str("client", n.client).Str("identities", printablePath(n.who))
		if n.rule != "" {
			e.Str("operation", n.operation).Str("path", printablePath(n.path)).Str("rule", n.rule).Str("needs", n.list)
		} else if n.command != "" {
			e.Str("operation", n.command).Str("needs", n.list)
		}
		e.Msg(n.message)
	}
	if omitted {
		log.Warn().Int("limit", noticesMax).Msg("access rules or old passwords have concerned more clients in a minute than the log names")
	}
}
