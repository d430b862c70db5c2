package sim

import (
	"errors"
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// transport connects a server to the others. It replaces package peer and follows the same rules for
// which servers to accept.
type transport struct {
	s         *server
	peers     []addressing.Contact
	connected map[zxid.ServerID]greetedPeer // the servers that are connected to this one's server_port
	dials     map[zxid.ServerID]bool
	tries     map[zxid.ServerID]int // the number of failed connections, which selects the next of a server's addresses
}

var errBroken = errors.New("the connection broke")

func (t *transport) Peers() []addressing.Contact { return t.peers }

func (t *transport) SetPeers(peers []addressing.Contact) {
	for _, p := range peers {
		if !slices.Equal(t.addresses(p.ID), p.Addresses) {
			delete(t.tries, p.ID)
		}
	}
	t.peers = peers
}

func (t *transport) IsConnected(id zxid.ServerID) bool {
	_, ok := t.connected[id]
	return ok
}

// SendKeepAlive does nothing, because silence closes no simulated connection.
func (t *transport) SendKeepAlive(zxid.ServerID) {}

func (t *transport) addresses(id zxid.ServerID) []addressing.PeerAddresses {
	for _, p := range t.peers {
		if p.ID == id {
			return p.Addresses
		}
	}
	return nil
}

func (t *transport) knows(id zxid.ServerID) bool { return len(t.addresses(id)) > 0 }

// route returns the address that this server dials for another server, and the machine at that address. The machine is
// nil if there is none.
func (t *transport) route(id zxid.ServerID) (string, *server) {
	addresses := t.addresses(id)
	if len(addresses) == 0 {
		return "", nil
	}
	address := addresses[t.tries[id]%len(addresses)].ElectionAddress
	return address, t.s.machineAt(id, address)
}

// tryNextAddress switches to a server's next address after a failure, unless it has already switched.
func (t *transport) tryNextAddress(id zxid.ServerID, failed string) {
	if t.tries == nil {
		t.tries = make(map[zxid.ServerID]int)
	}
	if address, _ := t.route(id); address == failed {
		t.tries[id]++
	}
}

// greetedPeer is a server that has completed a handshake.
type greetedPeer struct {
	machine     *server
	run         uint64
	incarnation zab.Incarnation
	address     string // the address that it has dialed
}

// connectionKind says which of two servers has connected to the other, and on which port.
type connectionKind int

const (
	dialled      connectionKind = iota // this server connected to the other one
	onServerPort                       // the other one connected to server_port
	onLeaderPort                       // the other one connected to leader_port
)

// hello returns how a server introduces itself.
func hello(o *server, how connectionKind) peer.Hello {
	votesAsOf := o.engine.LastConfigZxidAsVoter()
	if t := o.w.network.twins; t != nil && t.former == o && t.oldRelease {
		votesAsOf = 0
	}
	tableText := ""
	if o.tableHash() != 0 {
		tableText = o.table.text()
	}
	return peer.Hello{
		VotesAsOf:   votesAsOf,
		Removed:     o.engine.WasRemoved(),
		Cluster:     o.disk.Identity().ClusterID,
		Server:      o.id,
		Incarnation: zab.Incarnation(o.dataDirIncarnation()),
		TableHash:   o.tableHash(),
		TableText:   tableText,
		Progress:    o.engine.DurableProgress(),
		Boot:        roster.NewRunID(o.disk.BootCount(), uint64(o.outsider)),
		ServerLine:  o.row().Line(),
		Dialled:     how == dialled,
		Follows:     how == onLeaderPort,
		Proof:       string(o.joinProof()),
	}
}

// handshake lets two engines accept or refuse each other, as package peer does. The argument 'address' is the
// server_port that the caller has dialed. It is empty for a connection to the leader_port.
func (t *transport) handshake(caller *server, how connectionKind, present zab.Incarnation, address string) bool {
	call, reply := hello(caller, how), hello(t.s, dialled)
	call.Present, reply.ElectionAddress = present, address
	reply.Present = caller.transport.connected[t.s.id].incarnation
	if reply.Refused = t.checkHello(caller, &call); reply.Refused != nil {
		caller.engine.OnPeerHello(reply)
		return false
	}
	if call.ReachedAt != "" && reply.TableText != "" {
		reply.TableText = t.s.table.withHost(caller.id, call.ReachedAt).text()
	}
	return caller.transport.checkHello(t.s, &reply) == nil
}

func (t *transport) checkHello(o *server, h *peer.Hello) error {
	_, h.Refused = t.s.engine.CheckHello(h)
	if _, unsure := errors.AsType[*peer.RetryLaterError](h.Refused); unsure {
		if _, reached := t.route(o.id); reached != nil {
			reached.transport.forget(t.s) // this server must repeat its handshake with the machine that it dials
		}
	}
	t.s.engine.OnPeerHello(*h)
	if h.Refused == nil {
		t.s.checkPeerIsNotDiskCopy(o)
	}
	return h.Refused
}

// handshakeIfNeeded reports whether messages from another server are accepted. If there was no handshake yet,
// it does one.
func (t *transport) handshakeIfNeeded(from *server, address string) bool {
	have, now := t.connected[from.id], greetedPeer{from, from.run, zab.Incarnation(from.dataDirIncarnation()), address}
	if have == now {
		return true
	}
	if !t.handshake(from, onServerPort, have.incarnation, address) {
		from.transport.tryNextAddress(t.s.id, address)
		return false
	}
	if t.connected == nil {
		t.connected = make(map[zxid.ServerID]greetedPeer)
	}
	t.connected[from.id] = now
	// If this server dials a different machine from the one that has just connected, switch to the next address, so
	// that this server sends to the same machine from which it receives.
	if dials, reached := t.route(from.id); reached != nil && reached != from {
		reached.transport.forget(t.s)
		t.tryNextAddress(from.id, dials)
	}
	return true
}

// forget ends the connection from a machine to this server's server_port. t is nil if this server has never started.
func (t *transport) forget(from *server) {
	if t != nil && t.connected[from.id].machine == from {
		delete(t.connected, from.id)
	}
}

func (t *transport) SendElection(to zxid.ServerID, sent *election.Message) {
	s, n, m := t.s, t.s.w.network, *sent
	silent := n.dead[electionPort] // the oracle replaces the election, but servers still greet each other
	if !t.knows(to) || n.cut[electionPort][direction{s.id, to}] || n.w.netRand.IntN(100) < n.lossPct {
		return
	}
	address, target := t.route(to)
	if target == nil {
		t.tryNextAddress(to, address)
		return
	}
	if !target.up {
		t.tryNextAddress(to, address)
		if !n.isCut(electionPort, to, s.id) {
			s.later(n.delay(s, target)+n.w.conditions.oneWayUs[direction{to, s.id}], func() { s.engine.OnConnectionRefused(to) })
		}
		return
	}
	copies := 1
	if n.w.netRand.IntN(100) < n.lossPct {
		copies = 2
	}
	run := s.run
	for range copies {
		target.later(n.electionDelay(s, target), func() {
			if s.up && s.run == run && !n.twins.areSeparated(s, target) && target.transport.handshakeIfNeeded(s, address) && !silent {
				target.noteVoterLastZxid(s, m.Last)
				target.engine.ElectionMessage(&m)
			}
		})
	}
}

func (t *transport) SendNow(id zab.LinkID, messages []zab.Message) { t.Send(id, messages) }

func (t *transport) Send(id zab.LinkID, messages []zab.Message) {
	n := t.s.w.network
	for _, m := range messages {
		if n.w.format.outdated[t.s] {
			m.Format = 0
		}
		if l := n.links[id]; l != nil && !t.s.isCopy {
			n.w.check.checkClaimsAreDurable(t.s, l, &m)
			if l.skip && len(m.Runs) > 0 {
				l.skip, l.skipped = false, true
				n.w.trace("records from server %d are lost", t.s.id)
				continue
			}
		}
		n.deliver(t.s, id, n.orderOf(&m), simulatedSize(&m), func(to *server, l *simLink) {
			n.w.check.noteSessionReport(&m)
			if m.Kind == zab.Acknowledge || m.Kind == zab.AckEpoch { // both say how far the log is durable
				l.noteAcknowledged(to, m.Zxid)
			}
			to.engine.OnMessages(id, []*zab.Message{&m})
		})
	}
}

func (t *transport) Dial(to zxid.ServerID) {
	s, n := t.s, t.s.w.network
	if t.dials[to] {
		return
	}
	if t.dials == nil {
		t.dials = make(map[zxid.ServerID]bool)
	}
	t.dials[to] = true
	_, target := t.route(to)
	if target == nil {
		s.later(1_000, func() {
			delete(t.dials, to)
			s.engine.DialFailed(to, false)
		})
		return
	}
	took := n.delay(s, target) + n.delay(target, s)
	cut := n.isCut(leaderPort, s.id, to) || n.isCut(leaderPort, to, s.id)
	if cut {
		took = 1_000_000
	}
	s.later(took, func() {
		delete(t.dials, to)
		switch {
		case cut || !t.knows(to) || n.twins.areSeparated(s, target):
			s.engine.DialFailed(to, false)
		case !target.up:
			s.engine.DialFailed(to, true)
		case target.paused() || !target.transport.handshake(s, onLeaderPort, n.acceptedIncarnation(s, target), ""):
			s.engine.DialFailed(to, false)
		default:
			t.dials[to] = true // until the reply to its hello arrives
			s.later(2*n.w.conditions.oneWayUs[direction{s.id, to}], func() { delete(t.dials, to) })
			n.connect(s, target)
		}
	})
}

func (t *transport) CloseLink(id zab.LinkID) { t.s.w.network.closeGracefully(t.s, id) }

func (t *transport) SendSnapshot(id zab.LinkID, z zxid.Zxid, file io.ReaderAt, size int64, done func(error)) {
	// The real transport reads the file on a goroutine of its own, and keeps later messages behind it. Here it is read at once.
	s := t.s
	wasRunning := s.loop.running
	s.loop.running = false
	defer func() { s.loop.running = wasRunning }()
	b := make([]byte, size)
	_, err := file.ReadAt(b, 0)
	done(nil)
	if err != nil && !errors.Is(err, io.EOF) {
		if !s.damaged && !s.power.happened {
			s.w.fail("server %d: read snapshot: %v", s.id, err)
		}
		s.w.network.close(id)
		return
	}
	s.w.network.deliver(s, id, inOrder, size*snapshotScale, func(to *server, _ *simLink) { to.receiveSnapshot(s, id, z, b) })
}

// receiveSnapshot receives the bytes of a snapshot file.
func (s *server) receiveSnapshot(from *server, id zab.LinkID, z zxid.Zxid, b []byte) {
	err := s.storeReceivedSnapshot(id, z, b)
	if s.endIfPowerFailed() || err == nil {
		return
	}
	s.w.trace("server %d: snapshot %s from server %d: %v", s.id, z, from.id, err)
	if !from.damaged && !s.damaged && !s.failSyncs && !vfs.IsOutOfResources(err) {
		s.w.fail("server %d: snapshot %s from server %d: %v", s.id, z, from.id, err)
	}
	s.failSyncs = false
	s.w.network.close(id)
}

func (s *server) storeReceivedSnapshot(id zab.LinkID, z zxid.Zxid, b []byte) error {
	sink, err := s.engine.SnapshotBegin(id, z, int64(len(b)))
	if err != nil {
		return err
	}
	if _, err := sink.Write(b); err != nil {
		sink.Abort()
		return err
	}
	return sink.Finish()
}

// acceptedIncarnation returns the identity of the data directory that server b has accepted under the number of server a, or zero
// if there is none. A connection to b's leader_port takes precedence over one to its server_port.
func (n *network) acceptedIncarnation(a, b *server) zab.Incarnation {
	inc := b.transport.connected[a.id].incarnation
	for _, id := range n.order {
		if l := n.links[id]; l != nil && l.a.id == a.id && l.b == b && l.bRun == b.run {
			inc = l.aIncarnation
		}
	}
	return inc
}

// connect opens a connection from follower a to the leader_port of b.
func (n *network) connect(a, b *server) {
	n.w.check.checkNoOutsiderFollows(a, b)
	n.nextLink++
	l := &simLink{
		id:           n.nextLink,
		a:            a,
		b:            b,
		aRun:         a.run,
		bRun:         b.run,
		aIncarnation: zab.Incarnation(a.dataDirIncarnation()),
		bIncarnation: zab.Incarnation(b.dataDirIncarnation()),
	}
	n.links[l.id] = l
	n.order = append(n.order, l.id)
	n.announceLinkUp(l, a)
	l.lastToA = n.w.sched.now + 2*n.w.conditions.oneWayUs[direction{a.id, b.id}] - 1 // the reply to a's hello
	n.announceLinkUp(l, b)
}

// announceLinkUp tells the other end of a new link that s is there.
func (n *network) announceLinkUp(l *simLink, s *server) {
	introduced := handshakeRecord{link: l, from: s, run: s.run, tables: s.tableHashes()}
	n.deliver(s, l.id, opening, 0, func(to *server, _ *simLink) {
		n.w.check.noteHandshake(to, introduced)
		to.engine.LinkUp(l.id, s.id, l.peerIncarnation(to))
	})
}
