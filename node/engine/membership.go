package engine

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// membership is what the event loop knows about the other servers.
type membership struct {
	greeter    greeter
	committed  *zab.Configuration                    // as of the last refreshPeers
	rows       map[zxid.ServerID]replica.Guest       // last known addresses of members
	announced  map[zxid.ServerID]wire.EnsembleServer // what the servers that have connected say about themselves
	broken     map[string]brokenConnection           // by peer.Hello.OtherEnd
	member     bool                                  // this server is in the configuration
	removed    bool                                  // it was a member before
	servesTill time.Duration                         // a removed server serves its clients until then
	absent     map[zxid.ServerID]bool                // guests that were not connected at the last check
	voteless   map[zxid.ServerID]time.Duration       // when to log next that a voter's new directory is at another address
	progress   zxid.Zxid                             // see Engine.Progress
	stopped    atomic.Bool                           // by stopIfCopy
	looked     time.Duration
	tableLogAt time.Duration // when to log next what the node table waits for
}

func (m *membership) init(e *Engine) {
	o, core := &e.opt, e.replica.Core()
	m.rows, m.absent = make(map[zxid.ServerID]replica.Guest), make(map[zxid.ServerID]bool)
	m.announced, m.broken = make(map[zxid.ServerID]wire.EnsembleServer), make(map[string]brokenConnection)
	m.voteless = make(map[zxid.ServerID]time.Duration)
	m.announce(o.Self.ID, o.Self.Line())
	accepted, _ := core.Accepted()
	m.progress = replica.Progress(accepted, core.Durable()) + zxid.Zxid(e.disk.TornRecords()) // a torn write is no sign of a copy
	cfg := core.Configuration()
	m.member = cfg != nil && cfg.Member(o.Self.ID) != nil
	m.removed = cfg != nil && !m.member && !o.Joining
	m.greeter.Greeter = replica.Greeter{Self: o.Self.ID, Table: o.Replica.Zab.Table, TableHash: o.TableHash,
		TableDiffers: o.TableDiffers, Joins: o.Joining, Open: o.JoinWithoutToken}
	m.committed = cfg
	m.greeter.know(core)
}

// greeter decides about servers that introduce themselves, on goroutines of the transport.
type greeter struct {
	mu sync.Mutex
	replica.Greeter
}

func (g *greeter) know(core *zab.Core) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Know(core.Configuration(), core.InForce())
}

func (g *greeter) find(id zxid.ServerID) (replica.Guest, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.Guest(id)
}

func (g *greeter) add(id zxid.ServerID, in replica.Guest) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, err := g.AddGuest(id, in)
	return err
}

// peers returns the guests' addresses, ordered by server number.
func (g *greeter) peers() (out []peer.Peer) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Guests(func(id zxid.ServerID, in replica.Guest) {
		out = append(out, peer.Peer{ID: id, Places: []peer.Place{placeOf(&in.At)}})
	})
	slices.SortFunc(out, func(a, b peer.Peer) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// Greet decides whether to accept a server; see peer.Options.Greet.
func (e *Engine) Greet(h *peer.Hello) (replace bool, err error) {
	in := &replica.Introduction{Server: h.Server, Incarnation: h.Incarnation, Run: h.Boot, Progress: h.Progress, Cluster: h.Cluster,
		TableHash: h.TableHash, TableText: h.TableText, Row: h.Row, Dialled: h.Dialled, Follows: h.Follows,
		Address: h.ServerAddress, Present: h.Present, Proof: []byte(h.Proof)}
	if h.Follows {
		e.state.RLock()
		in.Standing = e.state.Current().Standing(in.Incarnation, in.Proof, e.host.WallMs())
		e.state.RUnlock()
	}
	g := &e.members.greeter
	g.mu.Lock()
	v, err := g.Greet(in)
	g.mu.Unlock()
	var wrong *replica.MisconfiguredError
	if errors.As(err, &wrong) {
		e.opt.Fail(wrong)
	}
	if _, stranger := errors.AsType[*replica.StrangerError](err); stranger {
		err = &peer.UnsureError{Err: err}
	}
	if uninvited, ok := errors.AsType[*replica.UninvitedError](err); ok && uninvited.Redeems {
		e.Post(func() { e.replica.Submit(replica.Redeem(in)) })
	}
	if v.NewGuest {
		e.Post(e.refreshPeers)
	}
	if v.Moved {
		e.Post(func() { e.noteRow(in.Server, in.Row) })
	}
	return v.Replace, err
}

// earlyTime is how long after its start a server gives way to another cluster.
const earlyTime = 30 * time.Second

// PeerHello implements peer.Handler. Greet has already decided about the server.
func (e *Engine) PeerHello(h peer.Hello) {
	if h.Refused != nil && h.Dialled {
		e.stopIfCopy(&h)
		g := &e.members.greeter
		g.mu.Lock()
		g.Answered(h.Server, h.Incarnation, h.ServerAddress)
		yields := e.host.Now() < earlyTime && g.YieldsTo(h.Server, h.Cluster)
		g.mu.Unlock()
		if yields {
			e.opt.Fail(&replica.MisconfiguredError{Err: &replica.RivalError{Server: h.Server}})
		}
	}
	switch {
	case h.Incarnation == e.opt.Replica.Zab.Incarnation: // itself: it has the address that a member had before
	case h.Refused != nil:
		e.Post(func() { e.noteBroken(&h) })
	default:
		e.Post(func() {
			delete(e.members.broken, h.OtherEnd())
			if h.Dialled || h.Cluster != [16]byte{} { // an empty caller may be a stranger
				e.noteRow(h.Server, h.Row)
			}
		})
	}
}

// atAddress implements zab.Options.AtAddress. It logs once a minute which servers wait for their vote.
func (e *Engine) atAddress(voter *zab.Member, inc zab.Incarnation) bool {
	m := &e.members
	m.greeter.mu.Lock()
	found := m.greeter.AtAddress(voter, inc)
	m.greeter.mu.Unlock()
	switch at, waits := m.voteless[voter.ID]; {
	case found:
		delete(m.voteless, voter.ID)
	case !waits:
		m.voteless[voter.ID] = e.lastTick + tableLogAfter
	case e.lastTick >= at:
		m.voteless[voter.ID] = e.lastTick + tableLogEvery
		e.opt.Log.Warn().Uint32("server", uint32(voter.ID)).Str("member", voter.Line()).Msg("a server with a new data directory has no " +
			"vote, because it does not answer at the member's address; if it has moved, restart the other servers with its new row")
	}
	return found
}

// noteRow handles the line that a server gives for itself. It may have moved.
func (e *Engine) noteRow(id zxid.ServerID, line string) {
	if e.members.announce(id, line) {
		e.refreshPeers()
	}
}

// announce stores the line that a server gives for itself, and reports whether that is new.
func (m *membership) announce(id zxid.ServerID, line string) bool {
	at, err := wire.ParseEnsembleServer(line)
	was, known := m.announced[id]
	if err != nil || at.Addresses()[0].Anywhere() || was.Line() == at.Line() || !known && len(m.announced) >= announcedMax {
		return false
	}
	m.announced[id] = at
	return true
}

// announcedMax bounds membership.announced.
const announcedMax = 1000

// Line returns a member's line, with its port for clients.
func (e *Engine) Line(m *zab.Member) string {
	whole := *m
	whole.Address = e.complete(m)
	return whole.Line()
}

// complete returns a member's address with the port for clients. A zoo.cfg may give that only in clientPort, so that only
// the server itself knows it. While the server has not connected, its earlier port counts.
func (e *Engine) complete(m *zab.Member) string {
	at, err := wire.ParseEnsembleServer(m.Line())
	if err != nil || at.ClientPort != 0 {
		return m.Address
	}
	known := e.members.announced[m.ID]
	if cfg := e.replica.Core().Configuration(); known.ClientPort == 0 && cfg != nil && cfg.Member(m.ID) != nil {
		known, _ = wire.ParseEnsembleServer(cfg.Member(m.ID).Line()) // without a port if it is invalid
	}
	if known.ClientPort == 0 {
		return m.Address
	}
	at.ClientHost, at.ClientPort = known.ClientHost, known.ClientPort
	if at.ClientHost == known.Host || at.ClientHost == "" || (wire.EnsembleAddress{Host: at.ClientHost}).Anywhere() {
		at.ClientHost = at.Host
	}
	return at.String()
}

// GuestRow returns the configuration line of a guest, or "".
func (e *Engine) GuestRow(id zxid.ServerID) string {
	if g, ok := e.members.greeter.find(id); ok {
		return g.At.Line()
	}
	return ""
}

// guestsEvery is how often the engine checks which guests are still connected.
const guestsEvery = 5 * time.Second

// forgetGuests removes guests that were missing at two checks in a row. One check is not enough, because a
// guest may just be reconnecting.
func (e *Engine) forgetGuests() {
	m := &e.members
	m.looked = e.lastTick
	absent := make(map[zxid.ServerID]bool)
	for _, p := range m.greeter.peers() {
		switch {
		case e.peers.Hears(p.ID):
		case !m.absent[p.ID]:
			absent[p.ID] = true
		default:
			m.greeter.mu.Lock()
			m.greeter.RemoveGuest(p.ID)
			m.greeter.mu.Unlock()
			e.refreshPeers()
		}
	}
	m.absent = absent
}

// refreshPeers tells the transport which servers to connect to: the members of the configurations in force,
// and guests.
func (e *Engine) refreshPeers() {
	e.members.committed = e.replica.Core().Configuration()
	e.members.greeter.know(e.replica.Core())
	peers := e.memberPeers()
	isMember := func(id zxid.ServerID) bool {
		return slices.ContainsFunc(e.replica.Core().InForce(), func(c *zab.Configuration) bool { return c.Member(id) != nil })
	}
	guests := &e.members.greeter
	for _, p := range e.peers.Peers() {
		// A removed member that is still connected becomes a guest.
		at, wasMember := e.members.rows[p.ID]
		_, isGuest := guests.find(p.ID)
		if wasMember && !isMember(p.ID) && !isGuest && e.peers.Hears(p.ID) {
			_ = guests.add(p.ID, at) // if there are too many, it is not
		}
	}
	var heartbeats []zxid.ServerID
	if e.opt.Joining {
		// The members in this server's log may be outdated. Those in the options come from the cluster itself.
		for _, m := range e.opt.Members {
			heartbeats = append(heartbeats, m.ID)
		}
	}
	for _, p := range guests.peers() {
		heartbeats = append(heartbeats, p.ID)
		if !slices.ContainsFunc(peers, func(known peer.Peer) bool { return known.ID == p.ID }) {
			peers = append(peers, p)
		}
	}
	e.replica.SetGuests(heartbeats)
	e.peers.SetPeers(peers)
}

func placeOf(s *wire.EnsembleServer) peer.Place {
	return peer.Place{ServerAddress: s.ElectionAddress(), LeaderAddress: s.QuorumAddress()}
}

// memberPeers returns the members' addresses. Those from the configuration in the log come first. Those from
// the node table, and those that the servers themselves give, are alternatives: a server may have moved.
func (e *Engine) memberPeers() (out []peer.Peer) {
	note := func(id zxid.ServerID, at peer.Place) {
		if id == e.opt.Self.ID || at.ServerAddress == "" || at.LeaderAddress == "" {
			return
		}
		i := slices.IndexFunc(out, func(p peer.Peer) bool { return p.ID == id })
		if i < 0 {
			i = len(out)
			out = append(out, peer.Peer{ID: id})
		}
		if p := &out[i]; !slices.Contains(p.Places, at) {
			p.Places = append(p.Places, at)
		}
	}
	force := e.replica.Core().InForce()
	members := make(map[zxid.ServerID]bool)
	for _, cfg := range slices.Backward(force) {
		for _, m := range cfg.Members {
			members[m.ID] = true
			if at, err := wire.ParseEnsembleServer(m.Line()); err == nil {
				e.members.rows[m.ID] = replica.Guest{At: at, Incarnation: m.Incarnation}
				note(m.ID, placeOf(&at))
			}
		}
	}
	// A server that is alone looks for the others of its table: they may have a cluster of their own (replica.RivalError).
	for _, m := range e.opt.Members {
		if len(members) < 2 || members[m.ID] || e.opt.Joining {
			note(m.ID, peer.Place{ServerAddress: m.ServerAddress, LeaderAddress: m.LeaderAddress})
		}
	}
	for i := range out {
		if at, known := e.members.announced[out[i].ID]; known {
			note(out[i].ID, placeOf(&at))
		}
	}
	return out
}

// removedServes is how long a removed follower still serves its clients. The one that asked for its removal may have sent its
// next request already.
const removedServes = time.Second

// noteMembership updates whether this server is a member of its cluster.
func (e *Engine) noteMembership() {
	m := &e.members
	cfg := e.replica.Core().Configuration()
	if cfg == nil {
		return
	}
	if was := m.member; was == (cfg.Member(e.opt.Self.ID) != nil) {
		return
	}
	m.member = !m.member
	m.removed = !m.member
	if m.removed {
		if e.replica.Core().Role() == zab.Following { // a removed leader steps down
			m.servesTill = e.host.Now() + removedServes
		}
		e.opt.Log.Warn().Msg("this server was removed from its cluster: it follows without a vote and serves no clients; stop it, or add it again with 'zabkeeper node add'")
	}
}
