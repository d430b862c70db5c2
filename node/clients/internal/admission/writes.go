// Package admission limits the memory of the requests that a server has received from all its clients, and not answered yet: writes in
// flight, requests that wait in queues, and large requests.
//
// Contract. At the limits for writes and for queues, the server stops reading from a connection, so further bytes wait
// in the client, while short requests still pass (design note "Memory is counted or given back"). Only the limits of
// Throttle, which ZooKeeper has too, refuse anything. All methods may be called with any lock held.
package admission

import (
	"sync"
	"sync/atomic"
)

// WriteLimiter limits the writes in flight of all clients of this server. At the limit, the server stops reading from
// connections that already have writes in flight. At the limit for bytes, long writes of other connections wait too. No
// request is refused.
type WriteLimiter struct {
	writesMax int
	bytesMax  int
	// If more writes than this are in flight, even connections without a write in flight must wait. 0 means no limit.
	throttle int

	overLimit atomic.Bool // the writes in flight have more than bytesMax bytes

	mu      sync.Mutex
	writes  int
	bytes   int
	waiting []Waiter
}

// Waiter is a connection that can be woken.
type Waiter interface{ Wake() }

// WriteBytesMax is the highest value that the limit on bytes in flight can have.
const WriteBytesMax = 64 << 20

// NewWriteLimiter returns a limit for this many writes and bytes. The last argument is Throttle.Requests.
func NewWriteLimiter(writesMax, bytesMax, throttle int) *WriteLimiter {
	return &WriteLimiter{writesMax: writesMax, bytesMax: bytesMax, throttle: throttle}
}

// OverLimit reports whether the writes have too many bytes. It takes no lock.
func (a *WriteLimiter) OverLimit() bool { return a.overLimit.Load() }

// InFlight returns the number and the bytes of the writes in flight.
func (a *WriteLimiter) InFlight() (writes, bytes int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.writes, a.bytes
}

// AddInFlight counts writes that were submitted.
func (a *WriteLimiter) AddInFlight(writes, bytes int) {
	a.mu.Lock()
	a.writes += writes
	a.addBytes(bytes)
	a.mu.Unlock()
}

// addBytes counts bytes as in flight. mu is held.
func (a *WriteLimiter) addBytes(bytes int) {
	a.bytes += bytes
	if a.bytes > a.bytesMax {
		a.overLimit.Store(true)
	}
}

// Release releases the budget of writes that were answered or whose connection ended.
func (a *WriteLimiter) Release(writes, bytes int) {
	a.mu.Lock()
	a.writes -= writes
	a.bytes -= bytes
	backBelowLimit := a.bytes <= a.bytesMax && a.overLimit.Load()
	if backBelowLimit {
		a.overLimit.Store(false)
	}
	var waiting []Waiter
	if len(a.waiting) > 0 && (backBelowLimit || !a.full()) {
		waiting = a.waiting
		a.waiting = nil
	}
	a.mu.Unlock()
	for _, w := range waiting {
		w.Wake()
	}
}

// full reports whether clients must still wait. mu is held.
func (a *WriteLimiter) full() bool {
	return a.writes > a.writesMax || a.bytes > a.bytesMax || a.throttled()
}

func (a *WriteLimiter) throttled() bool { return a.throttle > 0 && a.writes > a.throttle }

// AdmitOrWait reports whether a connection may submit more requests. If not, w is woken when it should ask again. The
// argument 'writing' is true if the connection has writes in flight.
//
// If the connection's next request is a long write, longBytes is its size. When AdmitOrWait lets such a write pass, it
// counts these bytes as in flight at once. If they were counted only at submission, all connections that are woken
// together could pass before the first of them has submitted its write.
func (a *WriteLimiter) AdmitOrWait(w Waiter, writing bool, longBytes int) (ok, throttled bool) {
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
	a.waiting = append(a.waiting, w)
	return false, throttled
}
