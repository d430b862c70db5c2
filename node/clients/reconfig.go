package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A new server gets the data only after a reconfig has named it, and the leader refuses that reconfig until the copy is complete.
// ZooKeeper's clients expect the first attempt to succeed, so their server repeats it for them (rule a-request-names-a-server).

// reconfigWaitMax is how long a reconfig is repeated. The new servers go on copying afterwards.
const reconfigWaitMax = 5 * time.Minute

// pendingReconfig is a connection's latest reconfig, until it is answered.
type pendingReconfig struct {
	framed []byte // its transaction
	waits  bool   // it was premature at least once
	due    bool   // the next sweep submits it again
}

func (p *pendingReconfig) isWaiting() bool { return p != nil && p.waits }

// deferReconfigIfPremature reports whether the result of a write is withheld, because it is a reconfig that will be repeated. mu is held.
func (c *Conn) deferReconfigIfPremature(txn *tree.Transaction, res *tree.Result) bool {
	if c.reconfig == nil || c.stage >= flushing || c.queue.WritesInFlight() != 1 || !c.queue.IsHeadWrite(tree.RequestSequence(txn.Request)) {
		return false // if a later write is in flight, the reconfig must not follow it
	}
	// A sidecar may look up a write's result on another server, so each write must have only one.
	mayRepeat := c.stage == open && c.sidecar == nil && c.s.host.Now()-c.queue.First().At < reconfigWaitMax
	if !mayRepeat || res.Err != wire.ErrNewConfigNoQuorum || !txn.IsPrematureReconfig() {
		c.reconfig = nil
		return false
	}
	c.reconfig.waits, c.reconfig.due = true, true
	return true
}

// resubmitReconfigIfDue submits a postponed reconfig again.
func (c *Conn) resubmitReconfigIfDue() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reconfig == nil || !c.reconfig.due || c.stage >= flushing {
		return
	}
	c.reconfig.due = false
	c.s.loop.Submit(c.reconfig.framed)
	c.s.loop.Wake(false)
}

// answerPingOutOfOrder lets a ping overtake a waiting reconfig, because the client would hang up otherwise. mu is held.
func (c *Conn) answerPingOutOfOrder(r *pipeline.Request) {
	z := c.s.state.Applied()
	reply := c.out.BeginReply(wire.ReplyHeader{Xid: r.Xid, Zxid: int64(z)})
	c.countReply(r, z, reply.End(), c.s.host.Now())
	c.enforceOutputLimit()
}
