package sim

import (
	"errors"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// socket represents both ends of a client's connection. The server uses it as a clients.Socket. The client sends with
// socket.write, and receives through reader.onBytes.
type socket struct {
	c      *client
	reader reader
	s      *server
	conn   *clients.Conn
	task   *task
	r      *rand.Rand

	// From client to server.
	toServer    []byte // arrived but not read yet
	awaitsInput bool   // the server waits for input
	forwards    bool   // the server tries to forward the client to another cluster
	lastIn      int64  // when the last piece arrives, to keep the order
	hungUp      bool   // the client has closed its side
	duringDrain bool   // the client connected while the server drained
	readFrom    bool   // the server has read from it

	// From server to client.
	lastOut      int64
	receiveSpace int    // free space in the client's receive buffer, less what is in flight
	unsent       []byte // the bytes that the server wants to send, but that do not fit into that buffer
	ended        bool   // the server has closed its side
	closed       bool   // the server has closed the connection
	clientGone   bool   // the client no longer sends or receives anything
	undelivered  int    // bytes that the server's system has accepted, and the client has not got
	reset        bool   // a reset of the connection has discarded those bytes

	pause    flowcontrol.Reason // why the server paused the connection after its last step
	pausedAt int64

	// Reasons why the server may be late, or may close the connection:
	stallEnds      int64 // when the last stall of its worker for this connection ends; 0 if there was none
	repliesDelayed bool  // the network has delayed its replies
	leaseEnded     bool  // it closed the connection when the lease allowed that
	endedStalled   bool  // it was stalled until the connection ended
}

// reader is what reads from a socket: its client, or the client's sidecar.
type reader interface {
	onBytes(*socket, []byte)
	onDisconnect(*socket)
}

var errHungUp = errors.New("the client hung up")

// dial connects a client to a server. It returns nil if the server refuses.
func (c *client) dial(s *server) *socket {
	sock := &socket{
		c:            c,
		reader:       c,
		s:            s,
		r:            c.w.clientRand,
		receiveSpace: c.readingSpeed().bufferBytes,
		duringDrain:  s.drainResult != nil,
	}
	sock.conn = s.clients.Open(sock, auth.Connection{Address: c.address}, c.address+":1")
	if sock.conn == nil {
		return nil
	}
	sock.task = &task{s: s, run: s.run, name: connection, w: sock}
	sock.task.queue()
	s.sockets = append(s.sockets, sock)
	return sock
}

// Step implements worker.Worker: it reads what has arrived, and steps the connection.
func (sock *socket) Step() worker.Next {
	if sock.forwards {
		sock.forwards, sock.awaitsInput = false, sock.hungUp || sock.closed
		sock.conn.OnProxyResult(false)
	}
	if sock.awaitsInput {
		if len(sock.toServer) == 0 && !sock.hungUp && !sock.closed {
			return worker.Next{State: worker.Input}
		}
		sock.awaitsInput = false
		if !sock.readFrom && sock.hungUp {
			sock.c.w.check.abandoned[request{sock.s.id, sock.conn.ID()}] = true
		}
		sock.readFrom = true
		b := sock.conn.ReceiveBuffer()
		if sock.closed {
			sock.conn.Received(0, errBroken)
		} else if n := copy(b, sock.toServer); n > 0 {
			sock.toServer = sock.toServer[n:]
			sock.conn.Received(n, nil)
		} else {
			sock.conn.Received(0, errHungUp)
		}
	}
	next := sock.conn.Step()
	sock.checkAndRecordPause(next)
	switch next.State {
	case worker.Input:
		sock.awaitsInput = true
		if len(sock.toServer) > 0 || sock.hungUp || sock.closed {
			return worker.Next{State: worker.Again}
		}
	case worker.Done:
		sock.s.sockets = slices.DeleteFunc(sock.s.sockets, func(o *socket) bool { return o == sock })
	case worker.Again, worker.Parked:
	}
	return next
}

// atServer calls a function at the server's end after a network delay. The calls keep their order.
func (sock *socket) atServer(do func()) {
	w := sock.c.w
	sock.lastIn = max(w.sched.now+50+sock.r.Int64N(500), sock.lastIn+1)
	run := sock.s.run
	w.sched.after(sock.lastIn-w.sched.now, func() {
		if sock.s.up && sock.s.run == run && !sock.closed {
			do()
			if sock.awaitsInput {
				sock.task.wake()
			}
		}
	})
}

// write sends bytes to the server.
func (sock *socket) write(b []byte) {
	if !sock.clientGone {
		sock.atServer(func() { sock.toServer = append(sock.toServer, b...) })
	}
}

// hangUp ends the connection from the client's side.
func (sock *socket) hangUp() {
	if !sock.clientGone {
		sock.atServer(func() { sock.hungUp = true })
	}
	sock.clientGone = true
}

func (sock *socket) Send(b []byte) (int, error) {
	if sock.closed {
		return 0, errBroken
	}
	n := min(len(b), sock.receiveSpace)
	sock.deliver(b[:n])
	return n, nil
}

func (sock *socket) SendRest(b []byte) { sock.unsent = append([]byte(nil), b...) }

// deliver sends bytes to the client, which frees the space in its buffer as it reads them.
func (sock *socket) deliver(b []byte) {
	if len(b) == 0 {
		return
	}
	sock.receiveSpace -= len(b)
	sent := append([]byte(nil), b...)
	sock.undelivered += len(b)
	sock.atClient(func() {
		sock.undelivered -= len(sent)
		if !sock.clientGone && !sock.reset {
			sock.reader.onBytes(sock, sent)
		}
		sock.c.w.sched.after(int64(sock.r.IntN(1+sock.c.readingSpeed().us)), func() { sock.freeReceiveBuffer(len(sent)) })
	})
}

// atClient calls a function at the client's end after a network delay. The calls keep their order.
func (sock *socket) atClient(do func()) {
	w := sock.c.w
	sock.lastOut = max(w.sched.now+50+sock.r.Int64N(500), sock.lastOut+1)
	w.sched.after(sock.lastOut-w.sched.now, do)
}

func (sock *socket) freeReceiveBuffer(n int) {
	sock.receiveSpace += n
	if len(sock.unsent) == 0 || sock.closed || !sock.task.alive() {
		return
	}
	m := min(len(sock.unsent), sock.receiveSpace)
	b := sock.unsent[:m]
	sock.unsent = sock.unsent[m:]
	sock.deliver(b)
	if len(sock.unsent) == 0 {
		sock.conn.OnSendDone(nil)
	}
}

func (sock *socket) CloseWrite() { sock.closeServerWriteSide() }

func (sock *socket) HungUp() bool { return sock.hungUp }

func (sock *socket) UndeliveredBytes() int { return sock.undelivered }

// delayReplies holds up everything on its way to the client for a while.
func (sock *socket) delayReplies(us int64) {
	sock.lastOut = max(sock.lastOut, sock.c.w.sched.now+us)
	sock.repliesDelayed = true
}

// stopReading fills the client's receive buffer for a while.
func (sock *socket) stopReading(us int64) {
	space := sock.receiveSpace
	sock.receiveSpace = 0
	sock.c.w.sched.after(us, func() { sock.freeReceiveBuffer(space) })
}

// closeAtServer closes the server's socket. If the client has sent anything that the server has not read, or sends anything
// later, the system resets the connection, and drops what it has not delivered. A simulated client could send at any
// moment, so closeAtServer always drops the undelivered bytes.
func (sock *socket) closeAtServer() {
	sock.closed = true
	sock.reset = sock.undelivered > 0
	sock.closeServerWriteSide()
}

// Forward simulates forwarding the client to the cluster that is in charge. That always fails, because the other
// cluster has ended.
func (sock *socket) Forward([]byte, []string) {
	sock.forwards = true
	sock.s.later(20_000, sock.task.wake)
}

func (sock *socket) StopForwarding() { sock.task.wake() }

func (sock *socket) Close() {
	if sock.closed {
		return
	}
	sock.closeAtServer()
	if sock.awaitsInput {
		sock.task.wake()
	}
}

func (sock *socket) closeServerWriteSide() {
	if sock.ended {
		return
	}
	sock.ended = true
	sock.leaseEnded = sock.sessionLeaseMayHaveExpired()
	sock.endedStalled = sock.isStalled()
	drainResult := sock.s.drainResult
	sock.atClient(func() {
		if !sock.clientGone {
			drainResult.noteClosed(sock)
			sock.reader.onDisconnect(sock)
		}
	})
}

func (sock *socket) Wake() { sock.task.wake() }

// onServerExit closes the connection because the server's process has ended.
func (sock *socket) onServerExit() {
	if !sock.closed {
		sock.closeAtServer()
	}
}
