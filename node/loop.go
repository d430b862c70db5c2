package node

import (
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// loop runs the event loop, one step at a time. Normally the loop's own goroutine steps the engine,
// when it is woken and when a tick is due. But a goroutine that has new input takes the step itself
// if mu is free and the load is low (design note "Under low load, input runs the event loop"). Only the loop's
// goroutine ever waits for mu. No goroutine holds mu for longer than one step, and a step never waits for anything.
type loop struct {
	engine *engine.Engine
	host   worker.Host
	signal chan struct{}

	mu       sync.Mutex
	open     bool // the loop is running
	stepping bool // the engine is in a step, or a panic ended its last one

	// alarm wakes the loop's goroutine at alarmAt, in the host's time.
	alarm   *time.Timer
	alarmAt time.Duration
}

// run is the loop's goroutine.
func (l *loop) run(stop <-chan struct{}) {
	alarm := time.NewTimer(engine.TickEvery)
	defer alarm.Stop()
	l.mu.Lock()
	l.alarm = alarm
	l.open = true
	l.mu.Unlock()
	for running := true; running; {
		if l.step() {
			continue
		}
		select {
		case <-l.signal:
		case <-alarm.C:
		case <-stop:
			running = false
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open = false
	l.engine.BeginWorkerShutdown()
}

// step makes one step and reports whether another should follow at once. It releases the lock even if the
// engine panics, so that no other goroutine blocks the end of the process.
func (l *loop) step() (again bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stepLocked()
}

// stepLocked makes one step, and reports whether another should follow at once. After a panic in a step it does nothing:
// until the panic has ended the process, other goroutines must not use the half-changed state, or block on its lock. mu
// is held.
func (l *loop) stepLocked() (again bool) {
	if l.stepping {
		return false
	}
	l.stepping = true
	next := l.engine.Step()
	l.stepping = false
	if next.State == worker.Again {
		return true
	}
	l.scheduleWakeUp(next.At)
	return false
}

// scheduleWakeUp makes sure that the loop's goroutine steps at the given time or before it. An alarm that is set for an earlier
// time stays, so that a busy server does not set it at every step. mu is held.
func (l *loop) scheduleWakeUp(at time.Duration) {
	now := l.host.Now()
	if now < l.alarmAt && l.alarmAt <= at {
		return
	}
	l.alarmAt = at
	l.alarm.Reset(at - now)
}

// stepInlineOrSignal makes the engine run another step. The calling goroutine runs the step itself if three conditions hold: the
// argument is true, the lock is free, and the load is low. In all other cases, the loop's goroutine runs it.
func (l *loop) stepInlineOrSignal(now bool) {
	if !now || l.engine.HasDiskBacklog() || !l.mu.TryLock() {
		l.signalLoop()
		return
	}
	defer l.mu.Unlock()
	if l.open && l.stepLocked() {
		l.signalLoop()
	}
}

func (l *loop) signalLoop() {
	select {
	case l.signal <- struct{}{}:
	default:
	}
}
