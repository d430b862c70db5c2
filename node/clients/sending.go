package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/sender"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// outBytesMax is the limit for a client's pending output; above it the connection is closed. Only two kinds of output
// can reach it. One is watch events. The other is the replies to reads that are queued between two writes, if these
// replies have grown since their lengths were looked up (see between_writes.go).
const outBytesMax = 64 << 20

// senders are the workers that produce and send output while a connection's own goroutine waits for input. Each kind of
// work has its own senders, so that the reply to a write never waits behind long replies or replayed events. They
// cannot reorder a connection's output: Conn.out fixes the order, and only one goroutine at a time sends from it.
type senders struct {
	replies *sender.Group[*Conn]  // sends the event loop's replies, and answers the requests that were queued behind them
	permits *sender.Sender[*Conn] // answers queued reads once package budget has granted them a permit
	events  *sender.Group[*Conn]  // encodes long series of events, a buffer at a time
}

func startSenders(host worker.Host, count int) senders {
	number := func(c *Conn) uint64 { return c.id }
	return senders{
		replies: sender.StartGroup(host, count, number, (*Conn).answerDeferred),
		permits: sender.Start(host, (*Conn).answerDeferred),
		events:  sender.StartGroup(host, count, number, (*Conn).send),
	}
}

func (s *senders) close() {
	s.replies.Close()
	s.permits.Close()
	s.events.Close()
}

// answerDeferred answers the queued requests that Conn.answerQueuedRequests has left for later, and sends the output.
func (c *Conn) answerDeferred() {
	c.mu.Lock()
	// If the output is full, sendAll queues the connection again once the client has read its replies.
	canAnswer := c.flow.Deferred() && !c.outputFull()
	if !canAnswer {
		c.queuePermits.Close()
	}
	c.mu.Unlock()
	if canAnswer {
		c.s.state.RLock()
		c.mu.Lock()
		c.closeIfLeaseEndsDuringStall()
		c.queuePermits.BeginStep()
		if c.stage < flushing {
			c.answerQueuedRequests()
		}
		c.queuePermits.EndStep()
		c.mu.Unlock()
		c.s.state.RUnlock()
	}
	c.send()
}

// outputFull reports whether the client must read some replies before it gets more. Events do not count. If they did, a
// client that always lags behind its events would never get a reply. mu is held.
func (c *Conn) outputFull() bool { return c.out.ReplyBytes() >= c.s.opt.StepBytes }

// enforceOutputLimit does nothing unless the pending output is large. It then counts the output's memory, and closes the
// connection if the output exceeds outBytesMax. mu is held.
func (c *Conn) enforceOutputLimit() {
	if c.out.NeedsEagerAccounting() {
		c.enforceLimitOnLargeOutput()
	}
}

func (c *Conn) enforceLimitOnLargeOutput() {
	c.out.UpdateMemoryUsage()
	if c.out.Len() > outBytesMax && c.stage != closed {
		c.client.LogRefusal(clientlog.EventsUnread, clientlog.Details{Size: int64(c.out.Len()), Limit: outBytesMax})
		c.abortLocked()
	}
}

// send sends pending output as far as the socket accepts it.
func (c *Conn) send() {
	c.mu.Lock()
	c.scheduled = false
	if c.sending {
		c.out.UpdateMemoryUsage()
	} else {
		c.sending = true
		c.sendAll()
	}
	c.mu.Unlock()
}

// OnSendDone reports the result of Socket.SendRest and continues sending.
func (c *Conn) OnSendDone(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.out.Sending(): // the connection was aborted
	case err != nil:
		c.abortLocked()
	default:
		c.out.NoteRestSent()
		c.sendAll()
	}
}

// sendAll sends the output. The caller has set c.sending. mu is held, except while the socket is used.
func (c *Conn) sendAll() {
	encoded := false // whether this call has encoded events
	for {
		if c.out.ReplyBytes() == 0 && c.stage < flushing {
			c.onRepliesSent()
		}
		if c.out.Len() == 0 {
			break
		}
		if c.out.SourceIsNext() {
			// This call has already encoded one buffer of events, so the connection goes to the back of the queue.
			// Without this rule, other clients could have to wait until a thousand watchers have each received a
			// megabyte.
			if encoded {
				c.scheduled = true
				c.s.senders.events.Enqueue(c)
				break
			}
			encoded = true
		}
		if accepted := c.sendNext(); !accepted {
			return
		}
	}
	c.out.UpdateMemoryUsage()
	c.sending = false
	if c.stage >= flushing && c.out.Len() == 0 {
		c.closeSendingSide()
	}
}

// sendNext passes the next bytes to the socket, and reports whether the socket has accepted all of them. If it has not,
// either the connection was aborted, or the socket calls OnSendDone later, which continues sending.
func (c *Conn) sendNext() (accepted bool) {
	b := c.out.NextBytesToSend()
	if len(b) == 0 {
		return c.out.NoteSent(0)
	}
	if c.sidecar != nil {
		b = c.sidecar.PrependStayNoticeIfNeeded(b)
	}
	c.out.UpdateMemoryUsage()
	c.mu.Unlock()
	n, err := c.socket.Send(b)
	c.mu.Lock()
	switch {
	case !c.out.Sending():
	case err != nil:
		c.abortLocked()
	case c.out.NoteSent(n):
		return true
	default:
		c.socket.SendRest(b[n:])
	}
	return false
}

// onRepliesSent continues the requests that have waited for the client to read. mu is held.
func (c *Conn) onRepliesSent() {
	c.flow.NoteOutputDrained(c.queue.Len() > 0)
	c.resumeIfBacklogShrank()
	c.shrinkReplyClaim()
	if c.flow.Deferred() && !c.queuePermits.Waiting() {
		c.s.senders.replies.Enqueue(c)
	}
}
