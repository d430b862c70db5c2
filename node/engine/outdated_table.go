package engine

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
)

// whyTableIsOutdated explains that the node table is outdated, or returns "" if it is not. It is outdated if this server has
// no data, an existing cluster keeps connecting to it, and no server of the table belongs to that cluster. Any
// goroutine may call it.
func (e *Engine) whyTableIsOutdated() string {
	var caller string
	e.members.roster.withLock(func(r *roster.Roster) { caller = r.UnknownClusterCallerAddress() })
	if caller == "" {
		return ""
	}
	return fmt.Sprintf("its node table is outdated: an existing cluster calls this server from %s, and no server of the table "+
		"answers for that cluster", caller)
}

// warnIfTableOutdated logs once a minute that the node table is outdated, and reports whether it is.
func (e *Engine) warnIfTableOutdated() bool {
	why := e.whyTableIsOutdated()
	remind := e.members.outdatedReminder.shouldLog(why != "", e.lastTick)
	if remind {
		e.opt.Log.Warn().EmbedObject(diagnosis.TableOutdated).Str("why", why).Msg("not serving")
	}
	return why != ""
}
