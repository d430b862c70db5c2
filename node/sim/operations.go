package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// clientModel is what a client knows. The client checks the servers' replies against it.
type clientModel struct {
	createdPaths int // how many of the initial paths exist

	// The client's own znode holds a number that only this client changes, and that only grows. A new session uses a
	// new znode, because writes of the old session may still be executed.
	sessions int
	own      int  // the number in the znode
	ownKnown bool // the client has read that number on this connection
	acked    int  // highest acknowledged number
	tried    int  // highest number sent

	casOK        int // acknowledged increments of the shared counter
	casTried     int // increments that may have happened
	lastName     string
	watches      []watch // the watches that have not fired, oldest first
	counterWatch counterWatch
	lock         lock
	closing      bool // the client has asked to close its session, or has given the server a reason to close the connection
}

// counterWatch is a persistent watch on the shared counter, which must report every change.
type counterWatch struct {
	set     bool
	known   bool  // the client has read the counter since it set the watch
	version int32 // the version that it read, plus the number of events since
}

// lock is a client's entry in the queue for the lock.
type lock struct {
	path  string
	token zxid.Zxid // the fencing token: the zxid at which the entry's znode was created
	held  bool
	busy  bool // a request that changes it is in flight
}

// claim records that a client saw itself as the holder of the lock.
type claim struct {
	token zxid.Zxid
	seen  zxid.Zxid // the state in which the client was first in the queue
}

func (m *clientModel) forgetConnection() {
	m.ownKnown = false
	m.closing = false
	m.lock.busy = false
	m.counterWatch.known = false // a persistent watch misses the changes during a break
}

func (m *clientModel) forgetSession() {
	m.sessions++
	m.lock, m.own, m.acked, m.tried = lock{}, 0, 0, 0
	m.watches = nil
	m.counterWatch = counterWatch{}
	m.createdPaths = min(m.createdPaths, sharedPaths)
}

func (c *client) ownZnodePath() string { return fmt.Sprintf("/client-%d-%d", c.n, c.sessions) }

// sharedPaths is how many of the initial paths are the same for all clients.
const sharedPaths = 7

// initialPaths returns the paths that every client creates before anything else.
func (c *client) initialPaths() []string {
	return []string{"/shared", "/queue", "/live", "/locks", "/bank-a", "/bank-b", "/large", c.ownZnodePath()}
}

var openACL = wire.NewACLs(wire.WorldAnyone(31))

// begin starts a connection: it renews the watches, and reads the client's own znode. After that read, no request of an
// earlier connection may change the znode.
func (c *client) begin() {
	c.renewWatches()
	if c.w.migrator != nil && uint64(c.session) == sourceSessionID(c.n) {
		c.send(&call{kind: "look at ephemeral", onReply: c.expectOKOr()}, wire.OpGetData, encodePathWatchRequest(sourceEphemeralPath(c.n), false))
	}
	if c.createdPaths == len(c.initialPaths()) {
		c.send(&call{kind: "sync"}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
		c.readOwnZnode(false)
		if c.attempt%2 == 1 {
			c.watchCounter()
		}
	}
}

// watchCounter sets a persistent watch on the shared counter.
func (c *client) watchCounter() {
	body := (&wire.PathModeRequest{Path: []byte("/shared"), Mode: int32(wire.WatchPersistent)}).Append(nil)
	c.send(&call{kind: "follow", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		c.counterWatch.set = true
	}}, wire.OpAddWatch, body)
}

// checkCounterWatchVersion checks that a persistent watch has reported each change of the counter exactly once, and has done so
// before the client reads the changed counter.
func (c *client) checkCounterWatchVersion(version int32) {
	f := &c.counterWatch
	if f.known && f.version != version {
		c.w.fail("client %d sees version %d of the counter, but its events say %d (clients-see-every-change)", c.n, version, f.version)
	}
	f.known, f.version = f.set, version
}

// next sends a random request.
func (c *client) next() {
	switch roll := c.w.clientRand.IntN(100); {
	case c.closing:
	case c.createdPaths < len(c.initialPaths()):
		if len(c.calls) == 0 {
			c.createInitialPath()
		}
	case roll < 22:
		c.setOwnZnode()
	case roll < 32:
		c.incrementCounter()
	case roll < 37:
		c.create("/queue/n-", wire.FlagPersistentSequential, &call{kind: "sequence", onReply: c.onSequenceReply})
	case roll < 41:
		c.create(fmt.Sprintf("/live/%d-%x", c.n, uint64(c.session)), wire.FlagEphemeral,
			&call{kind: "ephemeral", onReply: c.expectOKOr(wire.ErrNodeExists)})
	case roll < 50:
		c.transferBetweenAccounts()
	case roll < 56:
		c.doNextLockStep()
	case roll < 57:
		c.closing = true
		c.send(&call{kind: "close", onReply: c.onCloseReply}, wire.OpCloseSession, nil)
	case roll < 58:
		c.sendOversizedRequest()
	case roll < 66:
		c.readOwnZnode(c.w.clientRand.IntN(3) == 0)
	case roll < 70:
		c.watchSharedZnodes()
	case roll < 75:
		c.checkAccountsSumToZero()
	case roll < 83:
		c.readLarge()
	default:
		c.syncAndRead()
	}
}

func encodePathWatchRequest(path string, watch bool) []byte {
	return (&wire.PathWatchRequest{Path: []byte(path), Watch: watch}).Append(nil)
}

func (c *client) create(path string, flags wire.CreateFlags, q *call) {
	c.createWith(path, nil, flags, q)
}

func (c *client) createWith(path string, data []byte, flags wire.CreateFlags, q *call) {
	c.send(q, wire.OpCreate, (&wire.CreateRequest{Path: []byte(path), Data: data, ACL: openACL, Flags: flags}).
		Append(nil))
}

func (c *client) set(path, data string, version int32, q *call) {
	c.send(q, wire.OpSetData, (&wire.SetDataRequest{Path: []byte(path), Data: []byte(data), Version: version}).
		Append(nil))
}

// checkWriteOrder checks that a write is ordered after every write that was acknowledged before it was sent.
func (c *client) checkWriteOrder(q *call, h wire.ReplyHeader) {
	z := zxid.Zxid(h.Zxid)
	if z <= q.newest {
		c.w.fail("client %d: a write is ordered as %s, but %s was acknowledged before it was sent (answered-is-done)",
			c.n, z, q.newest)
	}
	c.w.check.newestWrite = max(c.w.check.newestWrite, z)
	c.w.check.checkWriteWhileActive(c, z)
}

// expectOKOr returns a handler that accepts success and the given errors.
func (c *client) expectOKOr(codes ...wire.ErrorCode) func(*call, wire.ReplyHeader, *wire.Reader) {
	return func(q *call, h wire.ReplyHeader, _ *wire.Reader) {
		if h.Err != wire.OK && !slices.Contains(codes, h.Err) {
			c.w.fail("client %d: %s returned %v", c.n, q.kind, h.Err)
		}
	}
}

func (c *client) createInitialPath() {
	path, data := c.initialPaths()[c.createdPaths], []byte("0")
	if path == "/large" {
		data = make([]byte, 1000)
	}
	c.createWith(path, data, wire.FlagPersistent, &call{kind: "make",
		onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
			c.expectOKOr(wire.ErrNodeExists)(q, h, r)
			c.createdPaths++
			if c.createdPaths == len(c.initialPaths()) {
				c.begin()
			}
		}})
}

func (c *client) onSetReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	c.expectOKOr()(q, h, r)
	c.checkWriteOrder(q, h)
	c.own, c.acked = q.value, q.value
}

// readOwnZnode compares the client's own znode with what the client wrote.
func (c *client) readOwnZnode(watched bool) {
	path := c.ownZnodePath()
	c.send(&call{kind: "read", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		var stat wire.Stat
		got, _ := strconv.Atoi(string(r.Buffer()))
		stat.Decode(r)
		switch {
		case !c.ownKnown && (got < c.acked || got > c.tried):
			c.w.fail("client %d reads %d from its own node; it wrote up to %d, %d of it acknowledged "+
				"(answered-is-done)", c.n, got, c.tried, c.acked)
		case c.ownKnown && got != c.own:
			c.w.fail("client %d reads %d from its own node after %d without a write in between: a write of an "+
				"earlier connection came late (one-connection-per-session)", c.n, got, c.own)
		}
		c.own, c.ownKnown = got, true
		if watched {
			c.rememberWatch(watch{path: path, since: zxid.Zxid(h.Zxid)})
		}
	}}, wire.OpGetData, encodePathWatchRequest(path, watched))
}

// sendOversizedRequest ends a burst of reads and a write with a request that is too long. So the server begins to close the connection while it
// has output to send, and a write in flight.
func (c *client) sendOversizedRequest() {
	if !c.w.faulty || c.w.clientRand.IntN(c.w.params.disconnectEvery) >= 100 { // do this rarely in runs whose connections should last long
		return
	}
	c.readOwnZnode(true)
	c.readLarge()
	c.setOwnZnode()
	c.write(wire.AppendInt(nil, 1<<30))
	c.closing = true
}

func (c *client) setOwnZnode() {
	c.tried++
	c.set(c.ownZnodePath(), strconv.Itoa(c.tried), -1, &call{kind: "set", value: c.tried, onReply: c.onSetReply})
}

func (c *client) readLarge() {
	for range c.w.clientRand.IntN(8) {
		c.send(&call{kind: "large read", onReply: c.expectOKOr()}, wire.OpGetData, encodePathWatchRequest("/large", false))
	}
}

// incrementCounter reads the shared counter and increments it, unless another client changes it first.
func (c *client) incrementCounter() {
	c.send(&call{kind: "look at counter", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		if c.closing || c.conn == nil {
			return
		}
		var stat wire.Stat
		r.Buffer()
		stat.Decode(r)
		c.checkCounterWatchVersion(stat.Version)
		c.casTried++
		c.set("/shared", "x", stat.Version, &call{kind: "increment", onReply: c.onIncrementReply})
	}}, wire.OpGetData, encodePathWatchRequest("/shared", false))
}

func (c *client) onIncrementReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	c.expectOKOr(wire.ErrBadVersion)(q, h, r)
	c.checkWriteOrder(q, h)
	if h.Err != wire.OK {
		c.casTried--
		return
	}
	var stat wire.Stat
	stat.Decode(r)
	c.casOK++
	c.w.check.sharedAcked = max(c.w.check.sharedAcked, int(stat.Version))
}

func (c *client) onSequenceReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	c.expectOKOr()(q, h, r)
	c.checkWriteOrder(q, h)
	name := string(r.Buffer())
	if name <= c.lastName {
		c.w.fail("client %d: sequential node %s was created after %s", c.n, name, c.lastName)
	}
	c.lastName = name
	if c.conn != nil && !c.closing && c.w.clientRand.IntN(10) > 0 { // keep the tree small, so that snapshots are quick
		c.send(&call{kind: "delete", onReply: c.expectOKOr()}, wire.OpDelete,
			(&wire.PathVersionRequest{Path: []byte(name), Version: -1}).Append(nil))
	}
}

func (c *client) onCloseReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	c.expectOKOr()(q, h, r)
	c.session = 0
	c.forgetSession()
}

// checkAccountsSumToZero reads both accounts atomically: their sum must always be 0.
func (c *client) checkAccountsSumToZero() {
	c.send(&call{kind: "accounts", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		sum := 0
		for _, v := range c.decodeAccounts(r) {
			sum += v.balance
		}
		if sum != 0 {
			c.w.fail("client %d: the accounts add up to %d, want 0", c.n, sum)
		}
	}}, wire.OpMultiRead, encodeAccountsMultiRead())
}

type account struct {
	balance int
	version int32
}

func encodeAccountsMultiRead() []byte {
	var b []byte
	for _, path := range []string{"/bank-a", "/bank-b"} {
		b = append(wire.AppendMultiOp(b, wire.OpGetData), encodePathWatchRequest(path, false)...)
	}
	return wire.AppendMultiEnd(b)
}

func (c *client) decodeAccounts(r *wire.Reader) (list []account) {
	err := wire.DecodeMultiResponse(r.Rest(), func(res *wire.MultiResult) {
		n, _ := strconv.Atoi(string(res.Data))
		list = append(list, account{n, res.Stat.Version})
	})
	if err != nil || len(list) != 2 {
		c.w.fail("client %d: a read of two accounts returned %v, %v", c.n, list, err)
		return make([]account, 2)
	}
	return list
}

// transferBetweenAccounts moves an amount between the two accounts in one multi, on the condition that no other
// client has changed either.
func (c *client) transferBetweenAccounts() {
	c.send(&call{kind: "look at accounts", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		a := c.decodeAccounts(r)
		if c.closing || c.conn == nil || c.w.failed() {
			return
		}
		amount := 1 + c.w.clientRand.IntN(9)
		if c.w.clientRand.IntN(4) == 0 {
			a[1].version += 1000 // make the second half fail: the first must not take effect
		}
		var body []byte
		for i, path := range []string{"/bank-a", "/bank-b"} {
			amount = -amount
			set := wire.SetDataRequest{
				Path:    []byte(path),
				Data:    strconv.AppendInt(nil, int64(a[i].balance+amount), 10),
				Version: a[i].version,
			}
			body = set.Append(wire.AppendMultiOp(body, wire.OpSetData))
		}
		c.send(&call{kind: "transfer", onReply: c.expectOKOr()}, wire.OpMulti, wire.AppendMultiEnd(body))
	}}, wire.OpMultiRead, encodeAccountsMultiRead())
}

// syncAndRead checks that a read after a sync sees everything that was acknowledged before.
func (c *client) syncAndRead() {
	since := c.w.check.sharedAcked
	c.send(&call{kind: "sync", onReply: c.expectOKOr()}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
	c.send(&call{kind: "read after sync", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		c.expectOKOr()(q, h, r)
		var stat wire.Stat
		r.Buffer()
		stat.Decode(r)
		c.checkCounterWatchVersion(stat.Version)
		if int(stat.Version) < since {
			c.w.fail("client %d: a read after sync sees version %d, but %d was acknowledged before (answered-is-done)",
				c.n, stat.Version, since)
		}
		if z := zxid.Zxid(h.Zxid); z < q.newest {
			c.w.fail("client %d: a read after sync sees the state at %s, but %s was acknowledged before "+
				"(answered-is-done)",
				c.n, z, q.newest)
		}
	}}, wire.OpGetData, encodePathWatchRequest("/shared", false))
}

// doNextLockStep queues up for the lock, checks whether the client holds it, or releases it.
func (c *client) doNextLockStep() {
	switch {
	case c.lock.busy:
	case c.lock.path == "":
		c.lock.busy = true
		c.create("/locks/lock-", wire.FlagEphemeralSequential,
			&call{kind: "lock", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
				c.expectOKOr()(q, h, r)
				c.checkWriteOrder(q, h)
				c.lock = lock{path: string(r.Buffer()), token: zxid.Zxid(h.Zxid)}
			}})
	case c.lock.held && c.isCutOff(): // a holder that is cut off keeps the lock, and goes on with its work
	case c.lock.held:
		c.lock.busy = true
		if c.hasResumableConnection() {
			c.sidecar.holdsLock = false
		}
		body := (&wire.PathVersionRequest{Path: []byte(c.lock.path), Version: -1}).Append(nil)
		c.send(&call{kind: "release", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
			c.expectOKOr(wire.ErrNoNode)(q, h, r)
			c.lock = lock{}
		}}, wire.OpDelete, body)
	default:
		c.send(&call{kind: "sync", onReply: c.expectOKOr()}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
		c.send(&call{kind: "look at lock", onReply: c.onLockQueueReply}, wire.OpGetChildren, encodePathWatchRequest("/locks", false))
	}
}

// onLockQueueReply checks whether the client is first in the queue. Fencing tokens must only grow: a later
// holder has a higher one.
func (c *client) onLockQueueReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	c.expectOKOr()(q, h, r)
	var names []string
	for range r.Int() {
		names = append(names, string(r.Buffer()))
	}
	if c.lock.path == "" || len(names) == 0 || !strings.HasSuffix(c.lock.path, "/"+slices.Min(names)) {
		return
	}
	c.lock.held = true
	c.checkMutualExclusion()
	at, ch := zxid.Zxid(h.Zxid), c.w.check
	if at >= ch.claimed.seen && c.lock.token < ch.claimed.token {
		c.w.fail("client %d holds the lock with token %s at %s, but the higher token %s held it at %s", c.n,
			c.lock.token, at, ch.claimed.token, ch.claimed.seen)
	}
	if at >= ch.claimed.seen {
		ch.claimed = claim{c.lock.token, at}
	}
}

// readZnode reads a znode directly from the server's state, for the checks.
func (s *server) readZnode(path string) (data string, stat wire.Stat, found bool) {
	b, res := s.state.Current().Tree.Read(wire.OpGetData, encodePathWatchRequest(path, false), &tree.Reader{}, nil)
	if res.Err == wire.OK {
		r := wire.NewReader(b)
		data = string(r.Buffer())
		stat.Decode(&r)
	}
	return data, stat, res.Err == wire.OK
}
