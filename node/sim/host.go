package sim

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// task runs a worker of a server on the simulator's schedule, one call of its method Step at a time. A parked worker
// gets its next step only when the code under test wakes it, or at the time that the worker asked for. Polling would
// hide missing wake-ups.
type task struct {
	s       *server
	run     uint64
	name    string
	w       worker.Worker
	queued  bool // a step is on the schedule
	running bool
	woken   bool // it was woken during the current step
	done    bool
	parks   int // how often it has parked; a timer fires only if this count is the same as when it was set

	busyUntil    int64 // when its last step ends, in µs
	stalledUntil int64 // this task makes no step until then, while the others run

	snapshotWriter *task // for an event loop: the last snapshot writer that it has started
}

// The names of the workers. The simulator starts the first two, and the server starts the others
// with Host.Start.
const (
	eventLoop  = "event loop"
	connection = "connection"
)

var workerKinds = []string{eventLoop, connection, "sender", "log writer", "log reader", "snapshot writer"}

func (s *server) Start(name string, w worker.Worker) (wake func()) {
	t := &task{s: s, run: s.run, name: name, w: w}
	switch name {
	case "log writer":
		s.logWriter = t
	case "snapshot writer":
		s.loop.snapshotWriter = t
	}
	if name == "snapshot verifier" && s.w.params.smallDisks.verifyUs > 0 {
		s.stallVerifierAndCheckLog(t)
	}
	t.queue()
	return t.wake
}

func (s *server) writesSnapshot() bool {
	return s.loop.snapshotWriter != nil && !s.loop.snapshotWriter.done
}

// mayBeSnapshotting reports whether a snapshot may have an image of the tree. On a tight disk, it has one before its writer starts, while
// it waits for the log writer's next step.
func (s *server) mayBeSnapshotting() bool {
	return s.writesSnapshot() || s.w.params.smallDisks.watched && s.logWriter.queued
}

func (s *server) Now() time.Duration {
	return time.Duration(s.clockBase)*time.Millisecond +
		time.Duration(float64(s.w.sched.now)*s.clockRate)*time.Microsecond
}

func (s *server) WallMs() int64 { return 1_700_000_000_000 + s.w.sched.now/1000 + s.wallOffset }

func (s *server) Random(b []byte) {
	for len(b) > 0 {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], s.secrets.Uint64())
		b = b[copy(b, word[:]):]
	}
}

// microsecondsUntil returns how many microseconds remain until the server's clock shows the given time.
func (s *server) microsecondsUntil(at time.Duration) int64 {
	return int64(float64(at-s.Now())/float64(time.Microsecond)/s.clockRate) + 1
}

func (t *task) alive() bool { return t.s.up && t.s.run == t.run }

// wake makes a parked worker run.
func (t *task) wake() {
	if t.running {
		t.woken = true
	} else {
		t.queue()
	}
}

func (t *task) queue() {
	if !t.queued && !t.done {
		t.queued = true
		t.s.w.sched.after(max(0, t.busyUntil-t.s.w.sched.now)+t.delay(), t.step)
	}
}

// delay returns how long a runnable worker waits for a CPU and its disk. Sometimes that takes long,
// and in some runs one kind of worker is always slow.
func (t *task) delay() int64 {
	w := t.s.w
	us := int64(w.stepRand.IntN(20)) + w.slowness[t.s.id-1]
	if w.stepRand.IntN(50) == 0 {
		us += int64(w.stepRand.IntN(5_000))
	}
	if t.name == w.params.slowKind {
		us += int64(w.stepRand.IntN(2_000))
	}
	if t.name == "log writer" {
		us += t.s.fsyncDelay()
	}
	if t.usesDisk() {
		us += t.s.diskDelay()
	}
	return us
}

func (t *task) usesDisk() bool {
	return strings.HasPrefix(t.name, "log") || strings.HasPrefix(t.name, "snapshot") || t.name == "scrubber"
}

func (t *task) step() {
	if !t.alive() {
		return
	}
	if t.s.paused() {
		t.s.pausedSteps = append(t.s.pausedSteps, t.step)
		return
	}
	if t.stalled() {
		t.s.stalls.steps = append(t.s.stalls.steps, t.step)
		return
	}
	if (t.s.frozen || t.s.hung) && t.usesDisk() {
		t.s.diskSteps = append(t.s.diskSteps, t.step)
		return
	}
	t.queued, t.running, t.woken = false, true, false
	next := t.w.Step()
	t.running = false
	t.parks++
	if t.s.endIfPowerFailed() || !t.alive() {
		return
	}
	switch next.State {
	case worker.Again:
		t.queue()
	case worker.Parked, worker.Input:
		if t.woken {
			t.queue()
		} else if parks := t.parks; next.At > 0 {
			t.s.w.sched.after(t.s.microsecondsUntil(next.At), func() {
				if t.parks == parks {
					t.queue()
				}
			})
		}
	case worker.Done:
		t.done = true
	}
}
