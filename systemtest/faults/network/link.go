//go:build linux

package network

import (
	"math/rand/v2"
	"time"
)

// Link describes the way from one server to another. The zero value is perfect.
type Link struct {
	Delay       time.Duration
	Jitter      time.Duration // the greatest further delay
	LossPercent float64
	Megabits    float64 // per second; 0 for no limit
}

// routerBuffer is how long a frame may wait for bandwidth before it is dropped.
const routerBuffer = 50 * time.Millisecond

// wire is the state of a link. It keeps the order of frames.
type wire struct {
	random *rand.Rand
	free   time.Time // when the last frame has been sent
	last   time.Time // when it arrives
}

// carry returns when a frame arrives, or false if it is lost.
func (w *wire) carry(l Link, now time.Time, bytes int) (due time.Time, arrives bool) {
	if w.random.Float64()*100 < l.LossPercent {
		return due, false
	}
	sent := now
	if l.Megabits > 0 {
		wait := max(w.free.Sub(now), 0)
		if wait > routerBuffer {
			return due, false
		}
		sent = now.Add(wait + time.Duration(float64(bytes)*8/l.Megabits*float64(time.Microsecond)))
		w.free = sent
	}
	if due = sent.Add(l.Delay + time.Duration(w.random.Int64N(int64(l.Jitter)+1))); due.After(w.last) {
		w.last = due
	}
	return w.last, true
}

// Shape sets the links between all servers. Those of clients stay perfect. The network must be late.
func (s *Namespaces) Shape(link func(from, to int) Link) {
	for from := 1; from <= s.n; from++ {
		for to := 1; to <= s.n; to++ {
			l := link(from, to)
			s.frames.links[from][to].Store(&l)
		}
	}
}

// Everywhere is for Shape, if all links are the same.
func Everywhere(l Link) func(from, to int) Link { return func(int, int) Link { return l } }
