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
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// Table holds connections of type C, which is a pointer.
type Table[C comparable] struct {
	serving              *serving.Machine
	perHostMax, totalMax int
	size                 atomic.Int64 // the length of byID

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
	index int // its position in Table.order
}

// departedMax bounds Table.departed. If a session does not fit, its last activity is not reported, and its timeout
// counts from the previous report.
const departedMax = 100_000

// New returns an empty table, with limits for the connections of each address and for all connections. 0 means no
// limit.
//
// Connection numbers begin at a random one of 2^47 values. So a transaction that an earlier run of this server has
// submitted is not mistaken for the request of a new connection.
func New[C comparable](host worker.Host, machine *serving.Machine, perHostMax, totalMax int) *Table[C] {
	var b [8]byte
	host.Random(b[:])
	return &Table[C]{
		serving:    machine,
		perHostMax: perHostMax,
		totalMax:   totalMax,
		next:       binary.LittleEndian.Uint64(b[:]) >> 17,
		byID:       map[uint64]*entry[C]{},
		bySession:  map[uint64]C{},
		byHost:     map[string]int{},
	}
}

// Limit is a limit on connections that has been reached. Add returns an empty Limit if it refuses a connection because
// the server has stopped.
type Limit struct {
	Connections int
	Setting     string
}

// Own is the address for connections within this process. They need no file descriptors, and no limit counts them.
const Own = "this process"

// Add adds a connection from the given address, and returns nil. Before the connection becomes visible, Add passes its
// new number to the callback. If a limit is reached, Add returns that limit instead.
func (t *Table[C]) Add(c C, host string, prepare func(id uint64)) *Limit {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.serving.ShutdownStage() == serving.Stopped:
		return &Limit{}
	case host == Own:
	case t.perHostMax > 0 && t.byHost[host] >= t.perHostMax:
		return &Limit{t.perHostMax, "max_client_connections"}
	case t.totalMax > 0 && len(t.byID)-t.byHost[Own] >= t.totalMax:
		return &Limit{t.totalMax, "max_connections, LimitNOFILE"}
	}
	t.next++
	prepare(t.next)
	e := &entry[C]{conn: c, host: host, index: len(t.order)}
	t.byID[t.next] = e
	t.size.Store(int64(len(t.byID)))
	t.order = append(t.order, e)
	t.byHost[host]++
	return nil
}

// Remove removes a connection. Pass the session 0 if it had none. The argument 'active' is true if its last request has
// not been reported as activity of the session yet.
func (t *Table[C]) Remove(id, session uint64, active bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.byID[id]
	delete(t.byID, id)
	t.size.Store(int64(len(t.byID)))
	t.order[e.index] = nil
	if len(t.order) > 64 && len(t.order) > 2*len(t.byID) {
		t.compact()
	}
	if t.bySession[session] == e.conn {
		delete(t.bySession, session)
	}
	if session != 0 && active && len(t.departed) < departedMax {
		t.departed = append(t.departed, session)
	}
	t.byHost[e.host]--
	if t.byHost[e.host] <= 0 {
		delete(t.byHost, e.host)
	}
}

func (t *Table[C]) compact() {
	t.order = slices.Clone(slices.DeleteFunc(t.order, func(e *entry[C]) bool { return e == nil }))
	for i, e := range t.order {
		e.index = i
	}
}

// TakeUnreportedSessions returns the sessions whose connections have ended with unreported activity, and forgets them.
func (t *Table[C]) TakeUnreportedSessions() []uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	sessions := t.departed
	t.departed = nil
	return sessions
}

// Find returns the connection with this number, or nil.
func (t *Table[C]) Find(id uint64) (c C) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if e := t.byID[id]; e != nil {
		return e.conn
	}
	return c
}

// SwapSessionConn records that a session now belongs to c, and returns the session's previous connection. c is nil if the
// session is no longer on this server.
func (t *Table[C]) SwapSessionConn(session uint64, c C) (old C) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old = t.bySession[session]
	var none C
	if c == none {
		delete(t.bySession, session)
	} else {
		t.bySession[session] = c
	}
	return old
}

// All returns the connections.
func (t *Table[C]) All() []C {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := make([]C, 0, len(t.byID))
	for _, e := range t.order {
		if e != nil {
			list = append(list, e.conn)
		}
	}
	return list
}

// Count returns the number of connections. It takes no lock.
func (t *Table[C]) Count() int { return int(t.size.Load()) }

// NewestOfBusiestHosts returns connections of the addresses that have more than half as many connections as the address
// with the most. It returns the newest first, and at most a tenth of all connections, rounded up.
func (t *Table[C]) NewestOfBusiestHosts() []C {
	t.mu.Lock()
	defer t.mu.Unlock()
	largestCount := 0
	for _, n := range t.byHost {
		largestCount = max(largestCount, n)
	}
	list := make([]C, 0, (len(t.byID)+9)/10)
	for _, e := range slices.Backward(t.order) {
		if len(list) == cap(list) {
			break
		}
		if e != nil && t.byHost[e.host] > largestCount/2 {
			list = append(list, e.conn)
		}
	}
	return list
}
