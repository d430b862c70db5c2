package clients

import "time"

// delivery tracks the answers to a connection's writes on their way to the client. A server that stops must not destroy
// one, because the client could not tell whether its write was carried out (rule drain-leaves-no-doubt). Conn.mu guards
// it.
type delivery struct {
	// answered is set by the first answer to a write, and stays set: the protocol never tells the server that the
	// client has read an answer.
	answered bool

	// inTransit is set by every answer to a write, and cleared once the system reports that the client's machine has
	// received all output. Later output that does not arrive, such as watch events or the end of a TLS stream, leaves
	// no write in doubt.
	inTransit bool

	// checkAt is the earliest time at which input from the client makes the connection ask the system. Every write
	// postpones it, so a client that keeps writing causes no system call.
	checkAt time.Duration

	// lost is set if the connection was aborted with writes in flight, or during a drain with an answer in transit.
	lost bool
}

const (
	// deliveryCheckEvery is the shortest time between two checks of an open connection.
	deliveryCheckEvery = time.Second
	// lingerTimeout is how long the input of a closed connection is still read.
	lingerTimeout = time.Second
	// lingerMax is the limit for that while the answer to a write may still be on its way. It is longer than any drain.
	lingerMax = 10 * time.Second
)

// noteAnswer records the answer to a write that was received at this time.
func (d *delivery) noteAnswer(received time.Duration) {
	d.answered = true
	d.inTransit = true
	d.checkAt = received + deliveryCheckEvery
}

// undelivered returns how many bytes of output the client's machine has not received. mu is held.
func (c *Conn) undelivered() int { return c.out.Len() + c.inSocket() }

// inSocket returns the part of them that the socket has accepted.
func (c *Conn) inSocket() int {
	if socket, ok := c.socket.(Inspector); ok {
		return socket.Undelivered()
	}
	return 0
}

// checkDelivery notes whether the answers in transit have arrived. mu is held.
func (c *Conn) checkDelivery() {
	if c.delivery.inTransit && c.undelivered() == 0 {
		c.delivery.inTransit = false
	}
}

// checkDeliveryOnInput is checkDelivery for a client that has just sent something. That is the best moment, because its
// packet also acknowledges what it has received. mu is held.
func (c *Conn) checkDeliveryOnInput() {
	if !c.delivery.inTransit || c.in.at < c.delivery.checkAt {
		return
	}
	c.delivery.checkAt = c.in.at + deliveryCheckEvery
	c.checkDelivery()
}

// hungUp reports whether the client is known to have closed the connection.
func (c *Conn) hungUp() bool {
	socket, ok := c.socket.(Inspector)
	return ok && socket.HungUp()
}

// losesAnswers reports whether aborting the connection now may destroy the answer to a write that its client waits for.
// mu is held.
func (c *Conn) losesAnswers() bool {
	if !c.delivery.inTransit {
		return false
	}
	if c.hungUp() {
		return false
	}
	return c.undelivered() > 0
}

// lingers reports whether a closed connection must stay beyond its deadline.
func (c *Conn) lingers(now time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mayLoseAnswerOnClose(now)
}

// mayLoseAnswerOnClose reports whether closing the socket of a connection that has sent everything could still destroy the
// answer to a write. mu is held.
func (c *Conn) mayLoseAnswerOnClose(now time.Duration) bool {
	if !c.delivery.answered {
		return false
	}
	if c.closedAt == 0 || now-c.closedAt >= lingerMax {
		return false
	}
	// A client that still sends has not read to the end of the stream. It would get a reset, and discard what it has
	// not read.
	if now-time.Duration(c.droppedAt.Load()) < lingerTimeout {
		return true
	}
	return c.delivery.inTransit && c.undelivered() > 0
}
