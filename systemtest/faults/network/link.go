//go:build linux

package network

import (
	"math/rand/v2"
	"time"
)

// Link describes the path from one server to another. The zero value has no delay, loss or limit.
type Link struct {
	Delay       time.Duration
	Jitter      time.Duration // the maximum random delay added to Delay
	LossPercent float64
	Megabits    float64 // per second; 0 means no limit
}

// routerBuffer is how long a frame may wait for bandwidth before it is dropped.
const routerBuffer = 50 * time.Millisecond

// wire is the state of a link. It keeps the order of frames.
type wire struct {
	random      *rand.Rand
	idleAt      time.Time // when the last frame has been sent, so that the link is idle
	lastArrival time.Time // when the last frame arrives
}

// transmit returns the time at which a frame that is sent now arrives, or false if the frame is lost.
func (w *wire) transmit(link Link, now time.Time, bytes int) (due time.Time, arrives bool) {
	if w.random.Float64()*100 < link.LossPercent {
		return due, false
	}
	sent := now
	if link.Megabits > 0 {
		wait := max(w.idleAt.Sub(now), 0)
		if wait > routerBuffer {
			return due, false
		}
		sent = now.Add(wait + time.Duration(float64(bytes)*8/link.Megabits*float64(time.Microsecond)))
		w.idleAt = sent
	}
	if due = sent.Add(link.Delay + time.Duration(w.random.Int64N(int64(link.Jitter)+1))); due.After(w.lastArrival) {
		w.lastArrival = due
	}
	return w.lastArrival, true
}

// Shape sets the properties of the links between all servers. The links to clients never have any delay, loss or limit.
// The network must have been created with the argument 'delayable' set to true.
func (s *Namespaces) Shape(link func(from, to int) Link) {
	for from := 1; from <= s.servers; from++ {
		for to := 1; to <= s.servers; to++ {
			l := link(from, to)
			s.frames.links[from][to].Store(&l)
		}
	}
}

// Everywhere returns an argument for Shape that gives all links the same properties.
func Everywhere(l Link) func(from, to int) Link { return func(int, int) Link { return l } }
