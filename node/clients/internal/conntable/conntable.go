// Package conntable finds a server's connections by number and by session, and limits how many there are.
//
// Contract. Lists have the connections in order of creation, because iterating over a map would make the simulator's
// runs differ. The table's lock may be taken while any other is held.
package conntable

import (
	"encoding/binary"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// Directory holds connections of type C, which is a pointer.
type Directory[C comparable] struct {
	serving              *serving.Machine
	perHostMax, totalMax int
	size                 atomic.Int64 // of byID

	mu        sync.Mutex
	next      uint64 // the number of the newest connection
	byID      map[uint64]*entry[C]
	bySession map[uint64]C   // global sessions attached to this server
	byHost    map[string]int // how many connections each address has
	order     []*entry[C]    // a removed entry leaves nil; the slice is compacted when more than half are nil

	// departed are the sessions whose connections have ended before their last activity was reported to the leader.
	departed []uint64
}

type entry[C any] struct {
	conn  C
	host  string
	index int // in order
}

// departedMax bounds Directory.departed. If a session does not fit, its last activity is not reported, and its timeout
// counts from the previous report.
const departedMax = 100_000

// New returns an empty table, with limits for the connections of each address and for all connections; 0 for none.
//
// Connection numbers begin at a random one of 2^47 values. So a transaction that an earlier run of this server has
// submitted is not mistaken for the request of a new connection.
func New[C comparable](host worker.Host, machine *serving.Machine, perHostMax, totalMax int) *Directory[C] {
	var b [8]byte
	host.Random(b[:])
	return &Directory[C]{
		serving:    machine,
		perHostMax: perHostMax,
		totalMax:   totalMax,
		next:       binary.LittleEndian.Uint64(b[:]) >> 17,
		byID:       map[uint64]*entry[C]{},
		bySession:  map[uint64]C{},
		byHost:     map[string]int{},
	}
}

// Limit is a limit on connections that has been reached. It is empty if the server has stopped.
type Limit struct {
	Connections int
	Setting     string
}

// Add adds a connection from the address host, and returns nil. Before the connection becomes visible, Add passes its
// new number to prepare. If a limit is reached, Add returns that limit instead.
func (d *Directory[C]) Add(c C, host string, prepare func(id uint64)) *Limit {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.serving.Shutdown() == serving.Stopped:
		return &Limit{}
	case d.perHostMax > 0 && d.byHost[host] >= d.perHostMax:
		return &Limit{d.perHostMax, "max_client_connections"}
	case d.totalMax > 0 && len(d.byID) >= d.totalMax:
		return &Limit{d.totalMax, "max_connections, LimitNOFILE"}
	}
	d.next++
	prepare(d.next)
	e := &entry[C]{conn: c, host: host, index: len(d.order)}
	d.byID[d.next] = e
	d.size.Store(int64(len(d.byID)))
	d.order = append(d.order, e)
	d.byHost[host]++
	return nil
}

// Remove removes a connection. session is 0 if it had none. active is set if its last request has not been reported as
// activity of the session yet.
func (d *Directory[C]) Remove(id, session uint64, active bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := d.byID[id]
	delete(d.byID, id)
	d.size.Store(int64(len(d.byID)))
	d.order[e.index] = nil
	if len(d.order) > 64 && len(d.order) > 2*len(d.byID) {
		d.compact()
	}
	if d.bySession[session] == e.conn {
		delete(d.bySession, session)
	}
	if session != 0 && active && len(d.departed) < departedMax {
		d.departed = append(d.departed, session)
	}
	d.byHost[e.host]--
	if d.byHost[e.host] <= 0 {
		delete(d.byHost, e.host)
	}
}

func (d *Directory[C]) compact() {
	d.order = slices.Clone(slices.DeleteFunc(d.order, func(e *entry[C]) bool { return e == nil }))
	for i, e := range d.order {
		e.index = i
	}
}

// TakeDeparted returns the sessions whose connections have ended with unreported activity, and forgets them.
func (d *Directory[C]) TakeDeparted() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	sessions := d.departed
	d.departed = nil
	return sessions
}

// Find returns the connection with this number, or nil.
func (d *Directory[C]) Find(id uint64) (c C) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e := d.byID[id]; e != nil {
		return e.conn
	}
	return c
}

// Attach records that a session now belongs to c, and returns the session's previous connection. c is nil if the
// session is no longer on this server.
func (d *Directory[C]) Attach(session uint64, c C) (old C) {
	d.mu.Lock()
	defer d.mu.Unlock()
	old = d.bySession[session]
	var none C
	if c == none {
		delete(d.bySession, session)
	} else {
		d.bySession[session] = c
	}
	return old
}

// All returns the connections.
func (d *Directory[C]) All() []C {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := make([]C, 0, len(d.byID))
	for _, e := range d.order {
		if e != nil {
			list = append(list, e.conn)
		}
	}
	return list
}

// Count returns the number of connections. It takes no lock.
func (d *Directory[C]) Count() int { return int(d.size.Load()) }

// NewestOfLargestHosts returns the newest connections of the addresses that have the most, up to a tenth of all.
func (d *Directory[C]) NewestOfLargestHosts() []C {
	d.mu.Lock()
	defer d.mu.Unlock()
	largestCount := 0
	for _, n := range d.byHost {
		largestCount = max(largestCount, n)
	}
	list := make([]C, 0, (len(d.byID)+9)/10)
	for _, e := range slices.Backward(d.order) {
		if len(list) == cap(list) {
			break
		}
		if e != nil && d.byHost[e.host] > largestCount/2 {
			list = append(list, e.conn)
		}
	}
	return list
}
