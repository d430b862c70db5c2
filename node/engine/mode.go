package engine

import (
	"github.com/zabkeeper/zabkeeper/internal/role"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// updateMode starts, holds and stops serving clients as the replica's state requires. It runs at the end of every step.
func (e *Engine) updateMode() {
	if e.serving.Shutdown() == serving.Stopped {
		return
	}
	wanted := e.wantedMode()
	if e.holding() {
		e.continueHold(wanted)
	} else if e.shouldHold(wanted) {
		e.beginHold()
	}
	if !e.holding() && wanted != e.state.Mode() {
		e.changeMode(wanted)
	}
	e.noteRole()
}

// changeMode disconnects the current clients, and serves those of the new mode.
func (e *Engine) changeMode(mode state.Mode) {
	if mode == state.ReadOnly {
		e.opt.Log.Warn().Stringer("zxid", e.state.Applied()).Msg("no leader for a while: serving read-only clients")
	}
	if servesCopy(mode) {
		e.opt.Log.Warn().Str("why", e.replica.State().Tree.Mirror().Waits()).Msg("this cluster is not in charge of its tree")
	}
	// These changes are caused by a write, whose client may be connected here and must get the answer.
	gracefully := e.members.removed || servesCopy(mode) || servesCopy(e.state.Mode())
	e.clients.SetMode(mode, gracefully)
}

// servesCopy reports whether the tree is a copy of another cluster's in this mode.
func servesCopy(mode state.Mode) bool { return mode == state.Hidden || mode == state.Mirrored }

// wantedMode returns the mode in which this server should serve clients now. A removed server soon serves none, so
// its clients move on. A joined server that is not a member yet serves its copy.
func (e *Engine) wantedMode() state.Mode {
	core := e.replica.Core()
	switch {
	case core.Serving() && (!e.members.removed || e.host.Now() < e.members.servesTill):
		e.servedLast = e.host.Now()
		switch m := e.replica.State().Tree.Mirror(); {
		case m.InCharge():
			return state.ReadWrite
		case m.Readable:
			return state.Mirrored
		}
		return state.Hidden
	case e.opt.ReadOnlyAfter > 0 && e.servesReadOnly(core):
		return state.ReadOnly
	}
	return state.Closed
}

// servesReadOnly reports whether to accept read-only clients: there has been no leader for a while, and this
// server has data and is still a member of its cluster.
func (e *Engine) servesReadOnly(core *zab.Core) bool {
	if e.members.removed || core.Blank() || e.state.Applied() == 0 {
		return false
	}
	cfg := core.Configuration()
	return cfg != nil && cfg.Member(e.opt.Self.ID) != nil && e.host.Now()-e.servedLast >= e.opt.ReadOnlyAfter
}

// Role is the server's role in its cluster, in the words that operators see.
type Role struct {
	Mode   string // standalone, leader, follower, observer, looking, read-only
	Phase  string
	Leader zxid.ServerID
	Epoch  zxid.Epoch
	Why    string // why it does not serve clients; "" if it does
}

// Role returns the server's role after the last step. Any goroutine may call it.
func (e *Engine) Role() Role { return *e.role.Load() }

// noteRole publishes the role if it has changed.
func (e *Engine) noteRole() {
	core := e.replica.Core()
	r := Role{Mode: string(e.currentRole()), Phase: core.Phase().String()}
	r.Leader, r.Epoch = core.Leader()
	if e.state.Mode() == state.Closed {
		r.Why = e.Why()
	}
	if old := e.role.Load(); old == nil || *old != r {
		changed := r // a copy, so that r stays on the stack in the steps that change nothing
		e.role.Store(&changed)
	}
}

func (e *Engine) currentRole() role.Role {
	if e.state.Mode() == state.ReadOnly {
		return role.ReadOnly
	}
	core := e.replica.Core()
	switch core.Role() {
	case zab.Leading:
		cfg := core.Configuration()
		if e.opt.Standalone && cfg != nil && len(cfg.Members) == 1 {
			return role.Standalone
		}
		return role.Leader
	case zab.Following:
		if !core.Voter() {
			return role.Observer
		}
		return role.Follower
	default:
		return role.Looking
	}
}
