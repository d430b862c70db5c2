package clients

import (
	"sync"
	"sync/atomic"
)

// admission limits the writes in flight of all clients of this server. At the limit, connections that already
// have writes in flight are not read from. At the limit for bytes, long writes wait too. No request is refused.
type admission struct {
	writesMax int
	bytesMax  int
	throttle  int // above this number of writes, connections without a write in flight wait, too; 0 for no limit

	overLimit atomic.Bool // bytes is above bytesMax

	mu      sync.Mutex
	writes  int
	bytes   int
	waiting []*Conn
}

// writeBytesMax is the limit for the bytes of all writes in flight.
const writeBytesMax = 64 << 20

// enter counts writes that were submitted.
func (a *admission) enter(writes, bytes int) {
	a.mu.Lock()
	a.writes += writes
	a.addBytes(bytes)
	a.mu.Unlock()
}

// addBytes counts bytes as in flight. mu is held.
func (a *admission) addBytes(bytes int) {
	a.bytes += bytes
	if a.bytes > a.bytesMax {
		a.overLimit.Store(true)
	}
}

// leave releases the budget of writes that were answered or whose connection ended.
func (a *admission) leave(writes, bytes int) {
	a.mu.Lock()
	a.writes -= writes
	a.bytes -= bytes
	backBelowLimit := a.bytes <= a.bytesMax && a.overLimit.Load()
	if backBelowLimit {
		a.overLimit.Store(false)
	}
	var waiting []*Conn
	if len(a.waiting) > 0 && (backBelowLimit || !a.full()) {
		waiting = a.waiting
		a.waiting = nil
	}
	a.mu.Unlock()
	for _, c := range waiting {
		c.socket.Wake()
	}
}

// full reports whether clients must still wait. mu is held.
func (a *admission) full() bool {
	return a.writes > a.writesMax || a.bytes > a.bytesMax || a.throttled()
}

func (a *admission) throttled() bool { return a.throttle > 0 && a.writes > a.throttle }

// admits reports whether a connection may send more requests. If not, the connection is woken when it should
// ask again. writing is set if it has writes in flight. If it begins with a long write, longBytes is the size of that write.
// These bytes count from now on, or all connections that are woken together could pass before the first of them has
// submitted its write.
func (a *admission) admits(c *Conn, writing bool, longBytes int) (ok, throttled bool) {
	long := longBytes > 0
	if !writing && !long && a.throttle == 0 {
		return true, false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	throttled = a.throttled()
	mustWait := (writing && a.full()) || (long && a.bytes > a.bytesMax)
	if !throttled && !mustWait {
		a.addBytes(longBytes)
		return true, false
	}
	a.waiting = append(a.waiting, c)
	return false, throttled
}
