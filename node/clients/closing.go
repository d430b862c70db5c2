package clients

import (
	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/tree"
)

// A connection ends in one of two ways. closeWhenSent lets it send its output, then closes the sending side, and reads
// input for a while longer. abortLocked closes the socket at once, and discards output and requests. In both cases the
// connection's own goroutine then reads an error, and removes the connection in onDisconnect.

// closeGracefully closes the connection after sending all pending output.
func (c *Conn) closeGracefully() {
	c.mu.Lock()
	c.closeWhenSent()
	c.mu.Unlock()
}

// closeWhenSent closes the connection as soon as all output is sent. mu is held.
func (c *Conn) closeWhenSent() {
	c.stage = max(c.stage, draining)
	if c.out.Len() == 0 && !c.sending {
		c.closeSendingSide()
	}
	c.wake(flow.Closed)
}

// closeSendingSide ends the output. Input is still read for a while, so that no reset destroys the last reply.
// mu is held.
func (c *Conn) closeSendingSide() {
	if c.stage == closed {
		return
	}
	c.stage = closed
	c.checkDelivery() // now, because with TLS the end of the stream is data, too
	c.socket.CloseWrite()
	c.closedAt = c.s.host.Now()
	c.deadline.Store(int64(c.closedAt + lingerTimeout))
	c.wake(flow.Closed)
}

// abort closes the connection at once.
func (c *Conn) abort() {
	c.mu.Lock()
	c.abortLocked()
	c.mu.Unlock()
}

// abortLocked is abort with mu held. It releases the memory of the connection's requests.
func (c *Conn) abortLocked() {
	if c.s.serving.Stopping() && c.losesAnswers() {
		c.delivery.lost = true
	}
	c.stage = closed
	c.closedAt = 0
	c.out.Drop()
	c.queueTurns.Close()
	writes, bytes := c.dropQueue()
	if writes > 0 {
		c.delivery.lost = true
	}
	c.releaseLarge(&c.large)
	c.s.admission.leave(writes, bytes)
	c.socket.Close()
	c.wake(flow.Closed)
}

// dropQueue discards the unanswered requests, and returns the number and the size of the submitted writes among them.
// mu is held.
func (c *Conn) dropQueue() (writes, bytes int) {
	for i := c.queue.head; i < len(c.queue.items); i++ {
		r := &c.queue.items[i]
		if r.submitted {
			writes++
			bytes += r.size
		}
		c.releaseLarge(&r.large)
	}
	c.queue = queue{}
	c.countQueue()
	return writes, bytes
}

// endInput drops all further input. Pending output is still sent.
func (c *Conn) endInput() worker.State {
	c.phase = ending
	return worker.Again
}

// linger reads and drops input after the last reply, because closing a socket with unread input resets the
// connection, and the client could lose the reply.
func (c *Conn) linger() worker.State {
	c.droppedAt.Store(int64(c.in.at))
	c.in.drop()
	if c.in.err != nil {
		return c.onDisconnect()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage != closed {
		return c.pause(flow.Closing)
	}
	return worker.Input
}

// onDisconnect cleans up after a client that has disconnected.
func (c *Conn) onDisconnect() worker.State {
	c.abort()
	c.s.removeConnection(c)
	c.in.drop()
	c.in.received(0, nil)
	c.phase = unwatching
	return c.dropWatches()
}

// dropWatches removes the watches of a connection that has ended.
func (c *Conn) dropWatches() worker.State {
	if !c.mayDropWatches() {
		return worker.Parked
	}
	// The locks are released in between, so that other clients need not wait until a million watches are removed.
	state := c.s.state
	for more := true; more; {
		state.RLock()
		state.Watches.Lock()
		more = state.Current().Watches.RemoveSome(tree.WatcherID(c.id))
		state.Watches.Unlock()
		state.RUnlock()
	}
	return worker.Done
}

// mayDropWatches pauses the connection unless it has few watches, or a turn.
func (c *Conn) mayDropWatches() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.watching.peak <= int64(c.s.thresholds.manyWatches) || c.stepTurns.Has(c.s.drops) {
		return true
	}
	c.stepTurns.Await(c.s.drops, int(c.watching.peak))
	c.pause(flow.WatchTurn)
	return false
}
