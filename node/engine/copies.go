package engine

import (
	"errors"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Progress returns what this server found in its data directory, for its hellos; see replica.Progress.
func (e *Engine) Progress() zxid.Zxid { return e.members.progress }

// witness notes what another server has reported as durable (rule copies-do-not-vote).
func (g *greeter) witness(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Witness(id, inc, progress)
}

// witnessMessage is witness for a message on leader_port.
func (e *Engine) witnessMessage(link zab.LinkID, m *zab.Message) {
	if progress := replica.Reported(m); progress != 0 {
		id, inc := e.replica.Core().Sender(link)
		e.members.greeter.witness(id, inc, progress)
	}
}

// stopIfCopy stops this server for good if another one has refused it as an older copy. That one forgets why when it restarts.
func (e *Engine) stopIfCopy(h *peer.Hello) {
	g := &e.members.greeter
	g.mu.Lock()
	refused := g.RefusedAsCopy(h.Cluster, h.Refused)
	g.mu.Unlock()
	if refused && e.members.stopped.CompareAndSwap(false, true) {
		e.opt.Fail(e.disk.Refuse(strings.TrimPrefix(h.Refused.Error(), "peer: hello ")))
	}
}

func isOlderCopy(err error) bool {
	_, is := errors.AsType[*replica.OlderCopyError](err)
	return is
}
