package clients

import "time"

// A server stops reading from a client that has not read its replies. But kazoo reads nothing while it sends a request, so with a
// long reply and a long request, each side would wait for the other. If the output stays full, the server therefore reads on. It
// only queues these requests, and neither answers nor submits them until the client has read the output.

// readerPatience is how long full output keeps the server from reading. Clients that read all the time seldom need that long.
const readerPatience = 100 * time.Millisecond

// stalledReader is what a connection knows about a client that leaves its output full. Conn.mu guards it.
type stalledReader struct {
	until  time.Duration // when the patience ends; 0 if no request has waited for the present output
	queues bool          // the patience has ended
	piled  bool          // a reply was added to the full output, because a write was under way behind its request
}

// awaitsReader reports whether the next request must stay unread because of the output. It may set the alarm. mu is held.
func (c *Conn) awaitsReader() bool {
	if !c.outputFull() {
		return false
	}
	now := c.s.host.Now()
	if c.stalled.until == 0 {
		c.stalled.until = now + readerPatience
	}
	if now < c.stalled.until {
		c.pace.alarm = c.stalled.until
		return true
	}
	if c.s.queuesFull() {
		return true
	}
	c.stalled.queues = true
	return false
}

// leavesRoomToOthers reports whether a long frame must not claim room yet, and then sets the alarm. If the queues fill up meanwhile, the
// frame of a stalled reader keeps its room until the client reads. So such frames get only half of it. mu is held.
func (c *Conn) leavesRoomToOthers() bool {
	if !c.stalled.queues || !c.ownIntake().isBusy() {
		return false
	}
	c.pace.alarm = c.s.host.Now() + readerPatience
	return true
}

// owesReplies reports whether requests or replies wait behind other output. Their client counts as active, because ZooKeeper's C client
// sends no ping while it waits for a reply. If a client has stopped reading, its socket times out.
func (c *Conn) owesReplies() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stage < draining && (c.stalled.queues || c.stalled.piled || c.leftToSender)
}

// endStall lets the sender continue with the queued requests, because all output is sent. mu is held.
func (c *Conn) endStall() {
	if c.stalled.queues && c.queue.len() > 0 {
		c.leftToSender = true
	}
	c.stalled = stalledReader{}
}

// maySubmit reports whether the next write in the queue may be submitted now. mu is held.
func (c *Conn) maySubmit() bool { return !c.stalled.queues && c.queue.maySubmit() }
