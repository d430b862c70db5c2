package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// idleSidecars returns a cluster of three servers. Each has an idle client behind a sidecar, which waits for answers without a timer.
func idleSidecars(t *testing.T, seed uint64, change ...func(*parameters)) *World {
	t.Helper()
	w := busyCluster(t, seed, 3, sessionTimeoutMs, func(p *parameters) {
		p.localSessions = false
		p.sidecars = sidecars{resultBytes: ampleResultBytes, breakBytes: 1 << 30}
		p.replays = replays{historyBytes: ampleHistoryBytes}
		for _, f := range change {
			f(p)
		}
	})
	w.clientsIdle = true
	for _, c := range w.clients {
		w.awaitIdle(t, c)
		for c.createdPaths < len(c.initialPaths()) {
			c.createInitialPath()
			w.awaitIdle(t, c)
		}
		c.hasSidecar = true
		c.waitsForever = true
		c.moveTo(c.home)
		w.awaitIdle(t, c)
	}
	return w
}

func (w *World) awaitIdle(t *testing.T, c *client) {
	t.Helper()
	w.await(t, "the client has its answers", func() bool { return c.hasSession && len(c.calls) == 0 && !c.closing })
}

// Rule leave-before-expiry: the ledger holds a write until the read before it is answered, so later pings do not reach the server.
func TestPingsBehindAHeldWriteKeepTheSession(t *testing.T) {
	w := idleSidecars(t, 1)
	w.faulty = false
	leader := w.leader()
	c := w.clients[leader.id-1]
	before := c.sidecar
	for _, s := range w.servers {
		s.frozen = s != leader
	}
	c.setOwnZnode()
	c.readOwnZnode(false)
	c.setOwnZnode()
	w.run(c.timeoutUs() * 3 / 2)
	w.endFaults()
	w.awaitIdle(t, c)
	require.True(t, c.sidecar == before, "the client has lost its connection")
}

// Rule leave-before-expiry: the holder of a lock is cut off with its sidecar and its server.
func TestCutOffHolderLeavesBeforeTheNextOneGetsTheLock(t *testing.T) {
	for seed := range uint64(4) {
		w := idleSidecars(t, seed)
		useLocks := func() {
			for _, c := range w.clients {
				if c.hasSession && len(c.calls) == 0 && !c.lock.held {
					c.doNextLockStep()
				}
			}
		}
		var holders []*client
		awaitNextHolder := func() {
			w.await(t, "another client holds the lock", func() bool {
				useLocks()
				i := slices.IndexFunc(w.clients, func(c *client) bool { return c.lock.held && !slices.Contains(holders, c) })
				if i >= 0 {
					holders = append(holders, w.clients[i])
				}
				return i >= 0
			})
		}
		w.faulty = false // a client that loses the answer to its create would block the lock for ever
		awaitNextHolder()
		for _, c := range w.clients {
			w.awaitIdle(t, c)
		}
		w.faulty = true
		w.isolateClientWithServer(holders[0], seed%2 == 0)
		holders[0].cutOffUntil += 2 * holders[0].timeoutUs() // a new leader gives the session its whole timeout again
		awaitNextHolder()
		require.False(t, holders[0].hasSession, "seed %d: the first holder is still connected", seed)
	}
}

// patientSidecar returns an idle client with a long session, whose connection to a follower must last.
func patientSidecar(t *testing.T) (*World, *client) {
	t.Helper()
	w := idleSidecars(t, 1)
	w.faulty = false
	c := w.clients[int(w.leader().id)%len(w.clients)]
	c.timeoutMs = patientTimeoutMs
	c.session = 0
	c.forgetSession()
	c.moveTo(c.home)
	w.awaitIdle(t, c)
	c.sidecar.mustLast = true
	return w, c
}

func TestSidecarLeavesAHungServerAndReturns(t *testing.T) {
	w, c := patientSidecar(t)
	c.home.pause(w.sched.now + c.timeoutUs()/2)
	c.checkAccountsSumToZero()
	tookUs := w.await(t, "an answer", func() bool { return len(c.calls) == 0 })
	require.Less(t, tookUs, c.timeoutUs()/3, "an idle client would have given up")
	require.True(t, c.conn.s != c.home)

	w.faulty = true
	w.await(t, "the connection is back", func() bool { return c.conn.s == c.home })
}

func TestIdleSidecarLeavesAHungServer(t *testing.T) {
	w, c := patientSidecar(t)
	c.home.pause(w.sched.now + c.timeoutUs()/2)
	tookUs := w.await(t, "a move", func() bool { return c.conn.s != c.home })
	require.Less(t, tookUs, int64(5_000_000))
}

func TestSidecarOutlastsAnOutageOfItsNetwork(t *testing.T) {
	w, c := patientSidecar(t)
	before := c.conn
	c.cutOffUntil = w.sched.now + c.timeoutUs()/2
	c.conn.delayReplies(c.timeoutUs() * 6 / 10) // TCP sends again only after new connections work
	c.checkAccountsSumToZero()
	w.awaitIdle(t, c)
	require.True(t, c.conn == before, "it has left its server")
}

// Rule moves-are-invisible: each kind of request is carried out, and loses its reply.
func TestTenantsMoveWithEveryRequest(t *testing.T) {
	w := idleSidecars(t, 1, func(p *parameters) {
		p.tenants.present = true
		p.localSessions = true
	})
	w.startTenants()
	c := w.others[0]
	c.hasSidecar = true
	user := c.user.(*tenant)
	w.faulty = false
	w.await(t, "the tenants have their znodes", func() bool {
		return !slices.ContainsFunc(w.others, func(o *client) bool { return !o.hasSession || o.tenancy().logsIn })
	})
	sc := c.sidecar
	loseReplies := func() {
		sock := c.conn
		sock.clientGone = true
		w.run(100_000)
		sc.onDisconnect(sock)
		w.run(500_000)
		require.NoError(t, w.err)
	}
	for _, request := range slices.Repeat(user.requests(), 4) {
		request()
		loseReplies()
		require.False(t, sc.ended, "the tenant was disconnected")
	}

	user.trespasses = true
	user.sendAndCheckAccess(areas+teams[1], wire.OpGetData, encodePathWatchRequest(areas+teams[1], false), nil)
	w.await(t, "a rule refuses the tenant", func() bool { return user.refused })
	loseReplies()
	require.True(t, sc.ended, "the tenant has moved")
}
