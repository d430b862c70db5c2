package balancer

import (
	"context"
	"errors"
	"io"
	"sync"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// This file decides when a server is probed. There may be hundreds of sidecars, so they probe rarely, and ask again before they rely on a
// server.

// Times, in units of Options.ProbeInterval.
const (
	freshIntervals = 2  // for which a probe counts as recent
	downIntervals  = 10 // the longest rest of a sidecar after a failed probe
	idleIntervals  = 60 // its average rest after a successful one
)

// probeLoop probes a server until it leaves the cluster or the balancer is closed.
func (b *Balancer) probeLoop(s *backend) {
	for {
		earliest := time.Now().Add(b.o.ProbeInterval)
		b.update(s, b.probe(s))
		if goesOn := b.pause(s, time.Until(earliest), nil); !goesOn {
			return
		}
		if goesOn := b.pause(s, b.rest(s), s.wake); !goesOn {
			return
		}
	}
}

// pause waits, and reports whether the server must still be probed.
func (b *Balancer) pause(s *backend, d time.Duration, wake <-chan struct{}) (goesOn bool) {
	select {
	case <-time.After(d):
	case <-wake:
	case <-s.removed:
		return false
	case <-b.ctx.Done():
		return false
	}
	return true
}

// rest returns how much longer than the interval the next probe can wait, if no one asks for it.
func (b *Balancer) rest(s *backend) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.o.KeepConnections {
		return 0
	}
	if !s.healthy || s.misses > 0 {
		return b.o.ProbeInterval * time.Duration(min(s.misses/downIntervals, downIntervals))
	}
	spread := 0.75 + b.random.Float64()/2 // sidecars often start together
	return time.Duration(float64(idleIntervals*b.o.ProbeInterval) * spread)
}

// probeSoon ends the server's rest.
func (s *backend) probeSoon() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// probeUnhealthy looks for servers that have come back.
func (b *Balancer) probeUnhealthy() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.backends {
		if !s.healthy {
			s.probeSoon()
		}
	}
}

// reacted reports whether the result of a word shows a running process. A server hangs up if it has too many connections.
func reacted(err error) bool {
	return err == nil || errors.Is(err, errNoAnswer) || errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET)
}

// noteReaction notes the result of a word.
func (b *Balancer) noteReaction(s *backend, err error) {
	if !reacted(err) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s.heardAt = time.Now()
	s.overdue = false
	b.notifyChange()
}

func (b *Balancer) isRecent(t time.Time) bool {
	return time.Since(t) < freshIntervals*b.o.ProbeInterval
}

// awaitProbe asks for a probe, unless known is true already, and waits for that. It calls known with b.mu held.
func (b *Balancer) awaitProbe(ctx context.Context, s *backend, limit time.Duration, known func() bool) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for asked := false; ctx.Err() == nil; asked = true {
		b.mu.Lock()
		done, changed := known(), b.changed
		b.mu.Unlock()
		if done {
			return
		}
		if !asked {
			s.probeSoon()
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// confirm reports whether a chosen server has reacted lately, because one that hangs would use up all of the client's time. Otherwise it
// withdraws the choice.
func (b *Balancer) confirm(s *backend) (confirmed bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isRecent(s.heardAt) {
		return true
	}
	s.overdue = true
	s.dialing--
	return false
}

// refresh brings a sidecar's knowledge of the healthy servers up to date, for someone who asks for its status.
func (b *Balancer) refresh() {
	b.mu.Lock()
	servers := b.backends
	b.mu.Unlock()
	var probes sync.WaitGroup
	for _, s := range servers {
		probes.Go(func() {
			b.awaitProbe(b.ctx, s, b.o.ProbeTimeout/2, func() bool { return !s.healthy || b.isRecent(s.probedAt) })
		})
	}
	b.probeUnhealthy()
	probes.Wait()
}
