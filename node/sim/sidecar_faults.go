package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// sidecars are the settings of a run for clients with sidecars. The zero value is a run without them.
type sidecars struct {
	resultBytes    int64
	forgetful      int // the number of a server that keeps no results of writes; 0 if all servers keep them
	breakBytes     int // a connection breaks after at most this many bytes from its server
	pipelineWrites bool
}

const (
	// With these sizes, the histories of results and of watch events cover the whole time that a move takes.
	ampleResultBytes  = 128_000
	ampleHistoryBytes = 100_000

	// sidecarDriftMax is the largest clock drift that a sidecar's move tolerates. A server with a slow clock
	// disconnects after up to 4/5 + 1/32 of the session timeout, and the sidecar hides that for another 1/8. A leader
	// with a fast clock must not have expired the session by then.
	sidecarDriftMax = 0.02
	// patientTimeoutMs is a session timeout that is long enough for a sidecar to keep searching throughout an election.
	patientTimeoutMs = 18_000
)

// chooseSidecars gives sidecars to a third of the random runs that could have them.
func (w *World) chooseSidecars() {
	p, r := &w.params, w.sidecarRand
	if p.migrates || w.mode == Lasting || r.IntN(3) > 0 {
		return
	}
	p.sidecars = sidecars{resultBytes: ampleResultBytes, breakBytes: []int{1_000, 5_000, 50_000}[r.IntN(3)]}
	p.replays = replays{historyBytes: ampleHistoryBytes, byDefault: r.IntN(2) == 0}
	switch r.IntN(8) {
	case 0:
		p.sidecars.resultBytes = 1_200
	case 1:
		p.replays.historyBytes = 3_000
	case 2:
		p.sidecars.forgetful = 1 + r.IntN(p.servers)
	}
	p.sidecars.pipelineWrites = r.IntN(4) == 0
	p.driftMax = min(p.driftMax, sidecarDriftMax)
}

func (w *World) hasEnoughResultHistory() bool {
	return w.params.sidecars.resultBytes == ampleResultBytes && w.params.replays.historyBytes == ampleHistoryBytes
}

// resultHistoryBytes returns the server's setting result_history_bytes.
func (s *server) resultHistoryBytes() int64 {
	if s.watchHistoryBytes() == 0 || int(s.id) == s.w.params.sidecars.forgetful {
		return 0
	}
	return s.w.params.sidecars.resultBytes
}

// assignSidecars gives sidecars to most clients, before they connect.
func (w *World) assignSidecars() {
	for _, c := range slices.Concat(w.clients, w.others) {
		c.hasSidecar = c.n == 0 || w.sidecarRand.IntN(4) > 0
	}
	w.clients[0].timeoutMs = patientTimeoutMs
}

func (w *World) bytesUntilBreak() int { return 1 + w.sidecarRand.IntN(w.params.sidecars.breakBytes) }

// mayBreak reports whether the simulator may break the sidecar's connection now. It spares a client that is cut off,
// because that client should stay connected for as long as its server allows.
func (sc *sidecar) mayBreak() bool { return sc.c.w.faulty && !sc.c.isCutOff() }

// replyBytesUntilBreak decides how many of the server's next bytes arrive, and whether the connection breaks after
// them.
func (sc *sidecar) replyBytesUntilBreak(length int) (n int, breaks bool) {
	w := sc.c.w
	switch {
	case !sc.mayBreak():
		return length, false
	case sc.breaksIn > length:
		sc.breaksIn -= length
		return length, false
	}
	n = sc.breaksIn
	if w.sidecarRand.IntN(4) == 0 {
		n = length // break after all these bytes, which is usually at the end of a frame
	}
	sc.breaksIn = w.bytesUntilBreak()
	return n, true
}

// requestBytesUntilBreak is like replyBytesUntilBreak, for the bytes to the server.
func (sc *sidecar) requestBytesUntilBreak(length int) (n int, breaks bool) {
	w := sc.c.w
	if !sc.mayBreak() || w.sidecarRand.IntN(w.params.sidecars.breakBytes/10) > 0 {
		return length, false
	}
	return min(length, w.sidecarRand.IntN(2*length)), true
}

// breakConnection ends the connection to the server, which may never learn of that. The sidecar notices a moment later.
func (sc *sidecar) breakConnection() {
	w, sock := sc.c.w, sc.sock
	if sock == nil || sock.clientGone {
		return
	}
	w.trace("the sidecar of client %d loses its connection to server %d", sc.c.n, sock.s.id)
	if w.sidecarRand.IntN(2) == 0 {
		sock.hangUp()
	}
	sock.clientGone = true
	w.sched.after(w.sidecarRand.Int64N(5_000), func() { sc.onDisconnect(sock) })
}

// injectRareFaults repeatedly creates situations that random breaks would hardly ever produce.
func (sc *sidecar) injectRareFaults() {
	c, r := sc.c, sc.c.w.sidecarRand
	c.w.sched.after(r.Int64N(3_000_000), func() {
		if !c.w.faulty || !sc.hasClient() || c.user != workload(c) {
			return
		}
		sc.injectRareFaults()
		if c.closing || c.createdPaths < len(c.initialPaths()) || c.isCutOff() || sc.ledger.Moving() {
			return
		}
		switch r.IntN(4) {
		case 0:
			sc.breakAfterRefusedWrite()
		case 1:
			sc.raceWithClientReconnect()
		case 2:
			c.readOwnZnode(false)
			c.setOwnZnode()
			sc.breakConnection()
		}
	})
}

const malformedCreate = "malformed create"

// breakAfterRefusedWrite loses the replies to two writes. The server refuses the first without a transaction, so only
// the second leaves a result that another server could return.
func (sc *sidecar) breakAfterRefusedWrite() {
	c := sc.c
	c.create("no-slash", wire.FlagPersistent, &call{kind: malformedCreate, onReply: func(q *call, h wire.ReplyHeader, _ *wire.Reader) {
		if h.Err == wire.OK {
			c.w.fail("client %d: a %s has succeeded (moves-are-invisible)", c.n, q.kind)
		}
	}})
	c.setOwnZnode()
	sc.breakConnection()
}

// raceWithClientReconnect makes the client give up its connection, with a write that has reached only its sidecar. The sidecar does not
// notice that the client has left. It tries to move the connection just when the client reconnects through another
// sidecar.
func (sc *sidecar) raceWithClientReconnect() {
	c, sock := sc.c, sc.sock
	if sock.clientGone {
		return
	}
	c.w.trace("client %d leaves its sidecar behind", c.n)
	sock.clientGone = true
	c.setOwnZnode()
	c.sidecar = nil
	c.onDisconnect(sock)
	const raceUs = 2_000
	c.w.sched.after(c.w.sidecarRand.Int64N(raceUs), func() { sc.onDisconnect(sock) })
	c.w.sched.after(c.w.sidecarRand.Int64N(raceUs), func() {
		if c.conn == nil {
			c.connect()
		}
	})
}

// isCutOff reports whether the client's machine can open no connection.
func (c *client) isCutOff() bool { return c.w.sched.now < c.cutOffUntil }

func (w *World) cutOffSidecar(_ *server, r *rand.Rand) {
	if c := w.clientToCutOff(r); c != nil {
		w.isolateClientWithServer(c, r.IntN(2) == 0)
	}
}

// clientToCutOff returns a client that has a sidecar, a short session and no timeout for replies, or nil if there is
// none. It prefers the holder of the lock.
func (w *World) clientToCutOff(r *rand.Rand) (c *client) {
	for _, i := range r.Perm(len(w.clients)) {
		o := w.clients[i]
		if o.hasResumableConnection() && o.waitsForever && o.timeoutMs < patientTimeoutMs && (c == nil || o.sidecar.holdsLock) {
			c = o
		}
	}
	return c
}

// isolateClientWithServer cuts a client and its server off from all other servers, for longer than the session timeout. If pingsPass is
// set, the server's pings still get through, so it keeps answering the client until the session's lease ends.
func (w *World) isolateClientWithServer(c *client, pingsPass bool) {
	s, us := c.conn.s, int64(c.timeoutMs)*1500
	w.trace("client %d and server %d are cut off", c.n, s.id)
	c.cutOffUntil = w.sched.now + us
	if pingsPass {
		for _, o := range w.servers {
			w.network.queued[direction{s.id, o.id}] = c.cutOffUntil
		}
		return
	}
	w.network.cutOff(s, true, true, electionPort, leaderPort)
	w.sched.after(us, func() {
		if w.faulty {
			w.network.reconnect(s)
		}
	})
}
