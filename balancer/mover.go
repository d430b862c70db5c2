package balancer

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/conntrack"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/steering"
)

const (
	// shortRepliesBytes is how many bytes of replies a client takes without a delay.
	shortRepliesBytes = 8 << 10
	// stallTime is how long a write of replies to the client may block before the client counts as not reading.
	stallTime = 100 * time.Millisecond
	// lingerTime is how long one side has to finish sending or receiving after the other side has closed.
	lingerTime = 10 * time.Second
	// recallTime is how long a connection that should return to its first server waits for an idle moment in which to
	// move. If none comes in that time, the connection stays where it is.
	recallTime = 500 * time.Millisecond
)

// mover relays the bytes of one client whose connection can move from server to server (Options.KeepConnections). The
// bytes pass through a conntrack.Ledger, which records what is needed to resume the connection on another server.
type mover struct {
	b      *Balancer
	client net.Conn
	home   *backend // the client's first server; only the goroutine of serveMovable uses it

	sending sync.Mutex // held while the ledger's unsent bytes are in use; taken before mu

	mu       sync.Mutex // taken after Balancer.mu
	progress sync.Cond  // signals that replies have arrived, or that the connection has ended
	ledger   *conntrack.Ledger
	relay    *relay // the connection to the current server
	delivery uint64 // identifies the batch of replies being written to the client; 0 means none
	ended    bool

	recalledUntil time.Time // the deadline for returning to the first server; zero if no return is due
	returning     bool      // the connection has left its server in order to return to the first one
}

// serveMovable serves a client whose session is open, and moves it between servers as needed, until its
// connection ends.
func (b *Balancer) serveMovable(r *relay, s *backend, l *conntrack.Ledger) {
	c := &mover{b: b, client: r.client, home: s, ledger: l, relay: r}
	c.progress.L = &c.mu
	b.goroutines.Go(c.relayRequests)
	defer c.end()
	var previous *backend
	for {
		returned := c.settle(r, s)
		why, err := c.relayReplies(r, s)
		b.release(r, s)
		// The connection has returned to its first server, but that server has restarted with different passwords, and
		// has refused the login. The return was voluntary, so do not disconnect the client: make the previous server
		// its home, and move again.
		if returned && why == conntrack.LoginRefused {
			c.home = previous
			why = conntrack.None
		}
		previous = s
		if why == conntrack.None && err == nil {
			r, s, why = c.move(s)
		}
		if why != conntrack.None {
			b.reportDisconnect(c.client, why)
		}
		if why != conntrack.None || err != nil || r == nil {
			return
		}
	}
}

// settle records that the connection has arrived at server s. It reports whether the move was an attempt to return to
// the first server.
func (c *mover) settle(r *relay, s *backend) (returned bool) {
	c.b.mu.Lock()
	defer c.b.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	returned = c.returning
	if returned {
		// After an attempt to return, the server that the connection has reached becomes its home. If the first server
		// refused the connection, it is therefore not tried again.
		c.home = s
	}
	c.returning = false
	c.recalledUntil = time.Time{}
	r.mover = c
	if s != c.home {
		r.away = away{home: c.home, since: time.Now(), delayMs: steering.ReturnDelayMs(c.b.random)}
	}
	return returned
}

func (c *mover) mayMove() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ledger.MayMove(c.b.nowMs())
}

// recall makes the connection return to its first server, provided that it becomes idle within recallTime.
func (c *mover) recall() {
	c.mu.Lock()
	c.recalledUntil = time.Now().Add(recallTime)
	clientReads := c.delivery == 0
	c.mu.Unlock()
	if clientReads {
		c.returnIfAtRest()
	}
}

// returnIfAtRest closes the connection to the server if a return is due and the connection is idle. That starts a move.
func (c *mover) returnIfAtRest() {
	c.b.mu.Lock()
	defer c.b.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case time.Now().After(c.recalledUntil):
		c.recalledUntil = time.Time{}
	case c.ledger.AtRest(c.b.nowMs()):
		c.returning = true
		c.relay.close()
	}
}

func (c *mover) end() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ended = true
	c.ledger.Close()
	c.progress.Signal()
}

// relayRequests forwards the client's requests until the client hangs up. After that, the client still gets its
// outstanding replies, but the connection no longer moves.
func (c *mover) relayRequests() {
	var buffer socket.ReadBuffer
	defer buffer.Release()
	var rest []byte // less than a request's header
	var err error
	for filled := 0; err == nil; {
		space := buffer.Next(filled)
		var n int
		n, err = c.client.Read(space[copy(space, rest):])
		filled = len(rest) + n
		rest = append(rest[:0], c.forward(space[:filled])...)
	}
	c.mu.Lock()
	c.ended = true
	server := c.relay.server
	c.mu.Unlock()
	if !errors.Is(err, io.EOF) {
		socket.Abort(server)
		return
	}
	_ = server.SetDeadline(time.Now().Add(lingerTime))
	if err := socket.CloseWrite(server); errors.Is(err, errors.ErrUnsupported) {
		socket.Abort(server)
	}
}

// forward passes requests on to the server. It returns any incomplete request at the end that is still too short for
// the ledger to parse.
func (c *mover) forward(requests []byte) (rest []byte) {
	for len(requests) > 0 {
		now := time.Now()
		c.sending.Lock()
		c.mu.Lock()
		n, waits := c.ledger.FromClient(requests, now.Sub(c.b.started).Milliseconds())
		requests = requests[n:]
		if c.ended {
			c.mu.Unlock()
			c.sending.Unlock()
			return nil
		}
		if waits && n == 0 {
			c.sending.Unlock()
			c.awaitReplies()
			c.mu.Unlock()
			continue
		}
		r, unsent := c.relay, c.ledger.Unsent()
		c.mu.Unlock()
		r.send(unsent, now)
		c.mu.Lock()
		c.ledger.NoteSent()
		c.mu.Unlock()
		c.sending.Unlock()
		if !waits {
			break
		}
	}
	return requests
}

// awaitReplies waits until the ledger may take more requests. The caller holds c.mu.
func (c *mover) awaitReplies() {
	delivery := c.delivery
	timer := time.AfterFunc(stallTime, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if delivery != 0 && delivery == c.delivery {
			c.ledger.NoteStall()
		}
		c.progress.Signal()
	})
	c.progress.Wait()
	timer.Stop()
}

// sendAgain sends the bytes that the ledger still has for the server, as it does after a move. It needs its own
// goroutine, because the server may stop reading until its replies have been read.
func (c *mover) sendAgain() {
	c.sending.Lock()
	defer c.sending.Unlock()
	c.mu.Lock()
	r, unsent := c.relay, c.ledger.Unsent()
	c.mu.Unlock()
	r.send(unsent, time.Now())
}

// send writes to the server. It ignores a write error, because the goroutine that reads from the server notices the
// broken connection too.
func (r *relay) send(b []byte, now time.Time) {
	if len(b) > 0 {
		r.lastActive.Store(now.UnixNano())
		r.beginWait()
		_, _ = r.server.Write(b)
	}
}

// relayReplies forwards the server's replies until the connection to the server ends. It returns a reason or an error
// if the client's connection must end, too.
func (c *mover) relayReplies(r *relay, s *backend) (conntrack.Reason, error) {
	_ = c.client.SetWriteDeadline(time.Time{}) // clear the deadline that relay.close set for the previous server
	reported := conntrack.None
	fromServer := socket.NewReceiver(r.server)
	for delivery := uint64(1); ; delivery++ {
		c.mu.Lock()
		c.delivery = 0
		space := c.ledger.Space()
		if c.ledger.Waits() {
			r.beginWait()
		}
		if c.ledger.GetsHeartbeats() {
			r.awaitHeartbeat()
		}
		c.mu.Unlock()
		n, lost := fromServer.Read(space)
		r.endWait()

		c.mu.Lock()
		wasMoving := c.ledger.Moving()
		replies, why := c.ledger.FromServer(n)
		c.delivery = delivery
		moved := wasMoving && !c.ledger.Moving() && why == conntrack.None
		mustSend := moved || c.ledger.HasOwnRequests()
		stays := c.ledger.Stays()
		recalled := !c.recalledUntil.IsZero()
		c.mu.Unlock()
		c.progress.Signal()
		if moved {
			c.b.reportMove(c.client, s)
		}
		if mustSend {
			c.b.goroutines.Go(c.sendAgain)
		}
		if stays != reported {
			reported = stays
			c.b.mu.Lock()
			c.b.reportStay(r, stays)
			c.b.mu.Unlock()
		}
		// Start the return to the first server only if this batch of replies is short, because the move cannot begin
		// until the client has read the batch.
		if recalled && len(replies) <= shortRepliesBytes {
			c.returnIfAtRest()
		}
		if len(replies) > 0 {
			if _, err := c.client.Write(replies); err != nil {
				return conntrack.None, err
			}
		}
		if why != conntrack.None || lost != nil {
			return why, nil
		}
	}
}
