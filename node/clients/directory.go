package clients

import (
	"encoding/binary"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// directory finds connections by number and by session.
type directory struct {
	serving *serving.Machine
	size    atomic.Int64 // of conns

	mu        sync.Mutex
	next      uint64 // the number of the newest connection
	conns     map[uint64]*Conn
	bySession map[uint64]*Conn // global sessions attached to this server
	byHost    map[string]int   // how many connections each address has

	// order has the connections in order of creation, because a walk over a map would make the simulator's runs differ.
	// A connection that ends leaves nil at its Conn.directoryIndex, until more than half of the entries are nil.
	order []*Conn

	// departed are the sessions whose connections have ended with activity that no sweep has seen.
	departed []uint64
}

// departedMax bounds directory.departed. If a session does not fit, its last activity is not reported, and its timeout
// counts from the previous report.
const departedMax = 100_000

// init chooses a random first connection number out of 2^47. So a transaction that an earlier run of this server has
// submitted is not taken for the request of a new connection.
func (d *directory) init(host worker.Host, machine *serving.Machine) {
	d.serving = machine
	var b [8]byte
	host.Random(b[:])
	d.next = binary.LittleEndian.Uint64(b[:]) >> 17
	d.conns = make(map[uint64]*Conn)
	d.bySession = make(map[uint64]*Conn)
	d.byHost = make(map[string]int)
}

// add assigns a number to a connection. It returns false if there are too many, with the limit and its setting.
func (d *directory) add(c *Conn, perHostMax, totalMax int) (ok bool, limit int, setting string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.serving.Shutdown() == serving.Stopped:
		return false, 0, ""
	case perHostMax > 0 && d.byHost[c.from.Address] >= perHostMax:
		return false, perHostMax, "max_client_connections"
	case totalMax > 0 && len(d.conns) >= totalMax:
		return false, totalMax, "max_connections, LimitNOFILE"
	}
	d.next++
	c.id = d.next
	d.conns[c.id] = c
	d.size.Store(int64(len(d.conns)))
	c.directoryIndex = len(d.order)
	d.order = append(d.order, c)
	d.byHost[c.from.Address]++
	return true, 0, ""
}

func (d *directory) remove(c *Conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.conns, c.id)
	d.size.Store(int64(len(d.conns)))
	d.order[c.directoryIndex] = nil
	if len(d.order) > 64 && len(d.order) > 2*len(d.conns) {
		d.order = d.listLocked()
		for i, other := range d.order {
			other.directoryIndex = i
		}
	}
	session := c.session.Load()
	if d.bySession[session] == c {
		delete(d.bySession, session)
	}
	if session != 0 && c.active.Load() && len(d.departed) < departedMax {
		d.departed = append(d.departed, session)
	}
	d.byHost[c.from.Address]--
	if d.byHost[c.from.Address] <= 0 {
		delete(d.byHost, c.from.Address)
	}
}

// takeDeparted returns the departed sessions, and forgets them.
func (d *directory) takeDeparted() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	sessions := d.departed
	d.departed = nil
	return sessions
}

func (d *directory) find(id uint64) *Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.conns[id]
}

// attach stores which connection has a session now, nil if it is on another server, and returns the previous
// one.
func (d *directory) attach(session uint64, c *Conn) (old *Conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old = d.bySession[session]
	if c == nil {
		delete(d.bySession, session)
	} else {
		d.bySession[session] = c
	}
	return old
}

// all returns the connections in order of creation.
func (d *directory) all() []*Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.listLocked()
}

// listLocked returns the entries of order that are not nil. mu is held.
func (d *directory) listLocked() []*Conn {
	list := make([]*Conn, 0, len(d.conns))
	for _, c := range d.order {
		if c != nil {
			list = append(list, c)
		}
	}
	return list
}

func (d *directory) count() int { return int(d.size.Load()) }
