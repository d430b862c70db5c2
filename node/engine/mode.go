package engine

import (
	"github.com/zabkeeper/zabkeeper/internal/system/startlog"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/zab"
)

// updateMode starts serving clients, keeps them waiting for a leader, or stops serving them, as the replica's state
// requires. It runs at the end of every step.
func (e *Engine) updateMode() {
	if e.serving.ShutdownStage() == serving.Stopped {
		return
	}
	wanted := e.wantedMode()
	if wanted != state.Closed && wanted != state.ReadOnly {
		e.lastServedAt = e.host.Now()
	}
	if e.isHoldingClients() {
		e.updateClientHold(wanted)
	} else if e.shouldHoldClients(wanted) {
		e.beginHoldingClients()
	}
	if !e.isHoldingClients() && wanted != e.state.Mode() {
		e.changeMode(wanted)
	}
	e.publishRole()
}

// changeMode disconnects the current clients, and serves those of the new mode.
func (e *Engine) changeMode(mode state.Mode) {
	if mode == state.ReadOnly {
		e.opt.Log.Warn().Stringer("zxid", e.state.Applied()).Msg("no leader for a while: serving read-only clients")
	}
	if mode == state.ReadWrite && e.servingUnlogged {
		e.servingUnlogged = false
		e.opt.Log.Info().Stringer("zxid", e.state.Applied()).Func(startlog.Last).Msg(eventLogging[zab.ServingStarted].text)
	}
	if isMirrorMode(mode) {
		e.opt.Log.Warn().Str("why", e.replica.State().Tree.Mirror().Waits()).Msg("this cluster is not in charge of its tree")
	}
	// A write is the cause if this server was removed, or if the old or the new mode is one for a copy. The client of
	// that write may be connected here, and must get its reply.
	gracefully := e.WasRemoved() || isMirrorMode(mode) || isMirrorMode(e.state.Mode())
	e.clients.SetMode(mode, gracefully)
}

// isMirrorMode reports whether the mode is one in which the tree is a copy of another cluster's tree.
func isMirrorMode(mode state.Mode) bool { return mode == state.Hidden || mode == state.Mirrored }

// wantedMode returns the mode in which this server should serve clients now.
func (e *Engine) wantedMode() state.Mode {
	if e.Omission() != "" {
		return state.Closed
	}
	if e.replica.Core().Configuration().AwaitsVoters() {
		return state.Closed
	}
	if !e.canServe() {
		if e.shouldServeReadOnly() {
			return state.ReadOnly
		}
		return state.Closed
	}
	mirror := e.replica.State().Tree.Mirror()
	if mirror.InCharge() {
		return state.ReadWrite
	}
	if mirror.Readable {
		return state.Mirrored
	}
	return state.Hidden
}

// Omission says why this server's settings forbid it to serve clients; "" if they do not (rule omission-opens-nothing).
// Any goroutine may call it.
func (e *Engine) Omission() string {
	if e.opt.Refusal == nil {
		return ""
	}
	return e.opt.Refusal()
}

// canServe reports whether this server is up to date with a leader, and may serve clients. A removed server stops
// serving after a moment, so that its clients move to other servers. A replaced server stops at once. A server that has
// joined, but is not a member yet, does serve clients.
func (e *Engine) canServe() bool {
	if !e.replica.Core().Serving() || e.members.vote.moved {
		return false
	}
	return !e.WasRemoved() || e.host.Now() < e.members.servesUntil
}

// shouldServeReadOnly reports whether to accept read-only clients: there has been no leader for a while, and this
// server has data and is still a member of its cluster.
func (e *Engine) shouldServeReadOnly() bool {
	if e.opt.ReadOnlyAfter <= 0 || e.WasRemoved() || e.whyReplaced() != "" {
		return false
	}
	core := e.replica.Core()
	if core.Blank() || e.state.Applied() == 0 {
		return false
	}
	cfg := core.Configuration()
	if cfg == nil || cfg.Member(e.opt.Self.ID) == nil {
		return false
	}
	return e.host.Now()-e.lastServedAt >= e.opt.ReadOnlyAfter
}
