package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/delivery"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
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

// closeWhenSent closes the connection as soon as all output is sent. If the client is behind a sidecar, the sidecar is
// told not to resume the connection on another server, so that the client notices the end. mu is held.
func (c *Conn) closeWhenSent() {
	if c.sidecar != nil && c.stage != closed {
		if told := c.sidecar.ForbidResume(); told {
			c.sendSoon()
		}
	}
	c.closeLettingSidecarResume()
}

// closeLettingSidecarResume is like closeWhenSent, but lets a sidecar resume the connection on another server. Use it if the
// reason for closing concerns only this server. mu is held.
func (c *Conn) closeLettingSidecarResume() {
	c.stage = max(c.stage, flushing)
	if c.out.Len() == 0 && !c.sending {
		c.closeSendingSide()
	}
	c.wakeIfAwaitingLocked(flowcontrol.Closed)
}

// closeSendingSide ends the output. Input is still read for a while, because unread input would cause a TCP reset,
// which could destroy the last reply. mu is held.
func (c *Conn) closeSendingSide() {
	if c.stage == closed {
		return
	}
	c.stage = closed
	now := c.s.host.Now()
	c.delivery.BeforeClose(now)
	c.socket.CloseWrite()
	c.deadline.Store(int64(now + delivery.LingerTimeout))
	c.wakeIfAwaitingLocked(flowcontrol.Closed)
}

// abort closes the connection at once.
func (c *Conn) abort() {
	c.mu.Lock()
	c.abortLocked()
	c.mu.Unlock()
}

// abortLocked is abort with mu held. It releases the memory of the connection's requests.
func (c *Conn) abortLocked() {
	c.stage = closed
	writes, bytes := 0, 0
	for _, r := range c.queue.All() {
		if r.Submitted {
			writes++
			bytes += r.InFlight
		}
		c.s.large.Release(&r.Large)
	}
	c.delivery.BeforeAbort(writes, c.s.serving.Stopping())
	c.out.Drop()
	c.queuePermits.Close()
	c.queue = pipeline.Queue{}
	c.updateQueueMemory()
	c.s.large.Release(&c.large)
	c.s.writes.Release(writes, bytes)
	c.socket.Close()
	c.wakeIfAwaitingLocked(flowcontrol.Closed)
}

// stopHandlingInput drops all further input. Pending output is still sent.
func (c *Conn) stopHandlingInput() worker.State {
	c.phase = ending
	return worker.Again
}

// discardInputUntilClosed reads and drops input after the last reply, because closing a socket with unread input resets the
// connection, and the client could lose the reply.
func (c *Conn) discardInputUntilClosed() worker.State {
	c.delivery.NoteInputDropped(c.in.LastArrival())
	c.in.Drop()
	if c.in.Err() != nil {
		return c.onDisconnect()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage != closed {
		return c.pause(flowcontrol.Closing)
	}
	return worker.Input
}

// onDisconnect cleans up after a client that has disconnected.
func (c *Conn) onDisconnect() worker.State {
	c.abort()
	c.s.removeConnection(c)
	c.in.Drop()
	c.in.Received(0, nil)
	c.phase = unwatching
	return c.dropWatches()
}
