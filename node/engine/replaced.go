package engine

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ownVote tracks whether this server was replaced, which means that its vote has gone to a server with the same number
// and another data directory (design note "Two machines may run with one number").
type ownVote struct {
	asOf atomic.Uint64 // see Engine.LastConfigZxidAsVoter

	// moved is set while this server's own committed configuration gives the vote to another data directory.
	moved bool
	// refusal is the text with which another server has refused this one as replaced. It is reset to "" whenever this
	// server is up to date with a leader.
	refusal string
}

// voteMoved is why a replaced server serves no clients.
const voteMoved = "this server was replaced: another data directory has its vote; stop it"

// LastConfigZxidAsVoter returns the zxid of the newest committed configuration in which this server has had a vote since it
// started. The transport sends it in hellos. Any goroutine may call it.
func (e *Engine) LastConfigZxidAsVoter() zxid.Zxid { return zxid.Zxid(e.members.vote.asOf.Load()) }

// updateReplacedStatus checks which data directory has the vote for this server's number in the committed configuration.
func (e *Engine) updateReplacedStatus() {
	vote := &e.members.vote
	core := e.replica.Core()
	var votingDirectory zab.Incarnation
	if cfg := core.Configuration(); cfg != nil {
		if m := cfg.Member(e.opt.Self.ID); m != nil && m.Voter {
			votingDirectory = m.Incarnation
		}
	}
	own := e.opt.Replica.Zab.Incarnation
	if votingDirectory == own {
		vote.asOf.Store(uint64(core.ConfigurationZxid()))
	}
	moved := e.LastConfigZxidAsVoter() != 0 && votingDirectory != own && votingDirectory != zab.Incarnation{}
	if moved && !vote.moved {
		e.opt.Log.Warn().EmbedObject(diagnosis.ReplacedRuns).Str("why", voteMoved).Msg("serving no clients")
	}
	vote.moved = moved
	if core.Serving() {
		vote.refusal = ""
	}
}

// noteRefusalAsReplaced is called when a hello was refused. It records the refusal if it says that this server was replaced.
func (e *Engine) noteRefusalAsReplaced(h *peer.Hello) {
	var replaced bool
	e.members.roster.withLock(func(r *roster.Roster) { replaced = r.RefusedAsReplaced(h.Cluster, h.Refused) })
	if replaced {
		e.members.vote.refusal = refusal.Summary(h.Refused)
	}
}

// whyReplaced explains that this server was replaced; "" if it has no sign of that.
func (e *Engine) whyReplaced() string {
	if e.members.vote.moved {
		return voteMoved
	}
	return e.members.vote.refusal
}

// replacedMachineProblems returns an observation for each replaced machine that keeps calling this server. Any goroutine may call it.
func (e *Engine) replacedMachineProblems() (all []diagnosis.Observation) {
	var machines []string
	e.members.roster.withLock(func(r *roster.Roster) { machines = r.ReplacedMachines() })
	for _, evidence := range machines {
		all = append(all, diagnosis.Observation{Code: diagnosis.ReplacedRuns, Evidence: evidence})
	}
	return all
}
