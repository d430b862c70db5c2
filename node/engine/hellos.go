package engine

import (
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file passes the transport's hellos to the roster (package roster), and acts on its decisions.

// Progress returns how far this server's data directory has got, for its hellos (rule copies-do-not-vote). Any goroutine may call it.
func (e *Engine) Progress() zxid.Zxid { return zxid.Zxid(e.members.progress.Load()) }

// noteOwnProgress updates Progress. It leaves out a newly accepted epoch, which may not be durable yet.
func (e *Engine) noteOwnProgress() {
	e.members.progress.Store(uint64(max(e.Progress(), e.replica.Core().Durable())))
}

// Greet decides whether to accept a server; see peer.Options.Greet.
func (e *Engine) Greet(h *peer.Hello) (replace bool, err error) {
	if h.TableHash != 0 && h.TableHash != e.opt.TableHash {
		e.noteFile(e.readTable().members)
	}
	hello := e.verifiedHello(h)
	var verdict roster.Verdict
	e.members.roster.change(func(r *roster.Roster) { verdict, err = r.Greet(hello) })
	if misconfigured, ok := errors.AsType[*roster.MisconfiguredError](err); ok {
		e.opt.Fail(misconfigured)
	}
	if err != nil {
		e.stopIfClaimed(hello)
	}
	if _, ok := errors.AsType[*roster.StrangerError](err); ok {
		err = &peer.UnsureError{Err: err}
	}
	if second, ok := errors.AsType[*roster.SecondRunError](err); ok && second.Redial {
		err = &peer.UnsureError{Err: err}
	}
	if _, ok := errors.AsType[*roster.UninvitedError](err); ok && hello.Permission == roster.Invited {
		e.Post(func() { e.replica.Submit(roster.Redeem(hello)) })
	}
	if verdict.NewGuest {
		e.Post(e.refreshPeers)
	}
	if verdict.Moved {
		e.Post(func() { e.noteRow(hello.Server, hello.At) })
	}
	if verdict.MayReplaceLost {
		e.checkTable(hello.Server, hello.TableHash)
	}
	h.ReachedAt = verdict.ReachedAt
	return verdict.Replace, err
}

// verifiedHello returns a hello for the roster, with the permission that its proof gives.
func (e *Engine) verifiedHello(h *peer.Hello) *roster.Hello {
	at, _ := addressing.Announced(h.Row) // the roster refuses a guest without addresses
	hello := &roster.Hello{
		Server:      h.Server,
		Incarnation: h.Incarnation,
		Run:         h.Boot,
		Progress:    h.Progress,
		VotesAsOf:   h.VotesAsOf,
		Cluster:     h.Cluster,
		TableHash:   h.TableHash,
		TableText:   h.TableText,
		At:          at,
		Removed:     h.Removed,
		Dialled:     h.Dialled,
		Address:     h.ServerAddress,
		Follows:     h.Follows,
		CallsOnly:   h.CallsOnly,
		Receives:    h.Receives,
		Proof:       []byte(h.Proof),
		Present:     h.Present,
	}
	if h.Follows || h.Receives {
		e.state.RLock()
		hello.Permission = roster.PermissionOf(e.state.Current().Tree, hello.Incarnation, hello.Proof, e.host.WallMs())
		e.state.RUnlock()
		if e.hasBackupToken(hello) {
			hello.Permission = roster.LetIn
		}
	}
	return hello
}

// PeerHello implements peer.Handler. Greet has already decided about the server.
func (e *Engine) PeerHello(h peer.Hello) {
	if h.Refused != nil && h.Dialled {
		e.members.roster.change(func(r *roster.Roster) {
			r.Answered(h.Server, h.Incarnation, h.ServerAddress)
			r.NoteRefusedRun(h.Server, h.Boot, h.ServerAddress)
		})
		e.stopIfCopy(&h)
		e.stopIfOtherCluster(&h)
	}
	switch {
	case h.Incarnation == e.opt.Replica.Zab.Incarnation:
		// This server has reached itself, because it has the address that a member had before.
	case h.Refused != nil:
		e.Post(func() {
			e.noteIfReplaced(&h)
			e.noteFailure(&h)
		})
	default:
		e.Post(func() { e.noteConnection(&h) })
	}
}

// stopIfCopy stops this server for good if another server has refused it because its data directory is an older copy.
// This server stores the refusal on its disk, because the other server forgets the reason when it restarts.
func (e *Engine) stopIfCopy(h *peer.Hello) {
	var refused bool
	e.members.roster.use(func(r *roster.Roster) { refused = r.RefusedAsCopy(h.Cluster, h.Refused) })
	if !refused {
		return
	}
	wasStopped := e.members.stoppedAsCopy.Swap(true)
	if !wasStopped {
		e.opt.Fail(e.disk.Refuse(refusal.Summary(h.Refused)))
	}
}

// startupWindow is the time after its start during which a server that is alone stops if it finds another cluster; see
// stopIfOtherCluster.
const startupWindow = 30 * time.Second

// stopIfOtherCluster may stop this server if it has just started as the only member of its cluster, and has found that
// a server of its node table belongs to another cluster. Roster.YieldsTo decides which of the two gives way.
func (e *Engine) stopIfOtherCluster(h *peer.Hello) {
	if e.host.Now() >= startupWindow {
		return
	}
	var yields bool
	e.members.roster.use(func(r *roster.Roster) { yields = r.YieldsTo(h.Server, h.Cluster) })
	if yields {
		e.opt.Fail(&roster.MisconfiguredError{Err: &roster.RivalError{Server: h.Server}})
	}
}

// stopIfClaimed stops this server if it has founded a cluster of its own where another cluster has a member, and no client
// has written to it yet (rule a-call-stops-only-an-empty-server).
func (e *Engine) stopIfClaimed(h *roster.Hello) {
	var claim error
	e.members.roster.use(func(r *roster.Roster) { claim = r.Claim(h) })
	if claim == nil {
		return
	}
	e.state.RLock()
	isEmpty := disk.IsUnwritten(e.state.Current())
	e.state.RUnlock()
	if isEmpty {
		e.opt.Fail(claim)
	}
}

func (e *Engine) noteConnection(h *peer.Hello) {
	e.members.roster.use(func(r *roster.Roster) { r.Connected(endpointOf(h)) })
	if h.Dialled {
		// Drop the cached node table. An operator may move the other server right away. That server then asks this one
		// for its new host, and only once, so the reply must not come from a table that was read before the move.
		e.members.tableFile.Store(nil)
	}
	if h.Dialled || h.Cluster != [16]byte{} { // a caller without data may belong to another cluster
		if at, hasAddresses := addressing.Announced(h.Row); hasAddresses {
			e.noteRow(h.Server, at)
		}
	}
}

// noteRow handles the line of /zookeeper/config that a server announces for itself. The server may have a new address.
func (e *Engine) noteRow(id zxid.ServerID, at wire.EnsembleServer) {
	var isNew bool
	e.members.roster.change(func(r *roster.Roster) { isNew = r.Announce(id, at) })
	if isNew {
		e.refreshPeers()
	}
}

// noteDurable notes what another server has reported as durable (rule copies-do-not-vote).
func (e *Engine) noteDurable(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	e.members.roster.use(func(r *roster.Roster) { r.NoteDurable(id, inc, progress) })
}

// noteDurableInMessage is noteDurable for a message on leader_port.
func (e *Engine) noteDurableInMessage(link zab.LinkID, m *zab.Message) {
	if progress := roster.Reported(m); progress != 0 {
		id, inc := e.replica.Core().Sender(link)
		e.noteDurable(id, inc, progress)
	}
}
