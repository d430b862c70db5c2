package engine

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// health describes the problems of a server that is still running and answering.
type health struct {
	stuckFor   atomic.Int64 // how long the disk has made no progress; 0 unless it is stuck
	full       atomic.Bool  // the disk has no space for the next file of the log
	writesWait atomic.Bool  // see Engine.CommitsAreStalled
	damaged    atomic.Bool  // stored data has been damaged for at least repairGrace
	reapsLate  atomic.Bool  // see Replica.ReaperIsBehind
	tickedAt   atomic.Int64 // the last tick of the event loop; 0 before the first
	pausedFor  atomic.Int64 // the total length of the process's pauses up to that tick

	snapshotFailure atomic.Pointer[string] // describes the snapshots that keep failing; nil for none

	commandRefusedUntil atomic.Int64 // see Engine.RefusesOldJob

	// Only the event loop uses these:
	lagging            bool          // this server was too far behind its leader at the last tick
	followersCheckedAt time.Duration // when the followers were last checked
	memberLog          memberStatusLogger
}

// followersEvery is how often a leader looks for members that lag or are missing.
const followersEvery = time.Second

// updateHealth logs changes of the server's health, and publishes them for other goroutines.
func (e *Engine) updateHealth() {
	e.health.tickedAt.Store(int64(e.lastTick))
	e.health.reapsLate.Store(e.replica.ReaperIsBehind())
	e.updateStuckDiskStatus()
	e.updateStalledCommitStatus()
	e.updateLaggingStatus()
	e.reportDigestMismatch()
	e.reportDivergence()
	if e.lastTick-e.health.followersCheckedAt >= followersEvery {
		e.health.followersCheckedAt = e.lastTick
		e.logMemberStatusChanges()
	}
}

// updateStuckDiskStatus logs when the disk stops completing writes, and when it works again.
func (e *Engine) updateStuckDiskStatus() {
	var stuckFor time.Duration
	if core := e.replica.Core(); core.Stuck() {
		stuckFor = durationFromMillis(core.DiskWait())
	}
	stuckBefore := time.Duration(e.health.stuckFor.Swap(int64(stuckFor)))
	if stuckBefore == 0 && stuckFor > 0 {
		observation := e.diskProblem()
		e.opt.Log.Error().EmbedObject(observation.Code).Dur("ms", stuckFor).
			Msg(observation.Evidence + ", so this server does not count toward the majority")
	} else if stuckBefore > 0 && stuckFor == 0 {
		e.opt.Log.Info().Dur("ms", stuckBefore).Msg("the disk works again")
	}
}

// updateStalledCommitStatus logs when a leader becomes unable to commit.
func (e *Engine) updateStalledCommitStatus() {
	waiting := e.replica.Core().WritesWait()
	wasWaiting := e.health.writesWait.Swap(waiting)
	if waiting && !wasWaiting {
		e.opt.Log.Error().EmbedObject(diagnosis.WritesWait).Msg(writesWait + "; 'zabkeeper status' shows which ones lag")
	}
}

// updateLaggingStatus logs when this server falls too far behind its leader to serve clients.
func (e *Engine) updateLaggingStatus() {
	lagging := e.replica.Core().Lagging()
	if lagging && !e.health.lagging {
		e.why = "this server is too far behind its leader; check its disk and its network"
		e.opt.Log.Warn().EmbedObject(diagnosis.NoService).Str("why", e.why).Msg("sending clients to other servers")
	}
	e.health.lagging = lagging
}

const writesWait = "writes wait, because too few servers get them on their disks"

// DiskStuckFor returns how long this server's disk has made no progress, or 0 if it is not stuck. Any goroutine may call
// it.
func (e *Engine) DiskStuckFor() time.Duration { return time.Duration(e.health.stuckFor.Load()) }

// CommitsAreStalled reports whether this server leads, and has waited too long for a quorum to store the next record. Any
// goroutine may call it.
func (e *Engine) CommitsAreStalled() bool { return e.health.writesWait.Load() }

// stallMax is how long the event loop may stand still before the server reports that.
const stallMax = 2 * time.Second

func (e *Engine) timeSinceLastTick() time.Duration {
	at := e.health.tickedAt.Load()
	if at == 0 {
		return 0
	}
	return e.host.Now() - time.Duration(at)
}

// recordProcessPause handles a gap between two ticks in which the process did not run.
func (e *Engine) recordProcessPause(gap time.Duration) {
	e.health.pausedFor.Add(int64(gap))
	e.Counters.Pauses.Observe(gap)
	e.opt.Log.Warn().EmbedObject(diagnosis.Pauses).Dur("ms", gap).
		Msg("this server was paused: the machine is overloaded, or the process was stopped for a while")
}

// pauseMin is the gap between two ticks from which the process counts as paused.
const pauseMin = time.Duration(clock.PauseMax) * time.Millisecond

// totalProcessPause returns the length of all pauses until now, so that a worker does not blame them on the disk. That includes a
// pause which the event loop has not noticed yet. Any goroutine may call it.
func (e *Engine) totalProcessPause(now time.Duration) time.Duration {
	// Load tickedAt before pausedFor, so that a tick between the two loads cannot hide a pause.
	tickedAt := time.Duration(e.health.tickedAt.Load())
	total := time.Duration(e.health.pausedFor.Load())
	if tickedAt > 0 && now-tickedAt > pauseMin {
		total += now - tickedAt
	}
	return total
}

// DiskFull reports whether the log cannot get its next file for lack of space. Any goroutine may call it.
func (e *Engine) DiskFull() bool { return e.health.full.Load() }

// RefusesOldJob reports whether a command of 0.18.0 has lately tried to join as a follower. Any goroutine may call it.
func (e *Engine) RefusesOldJob() bool {
	return int64(e.host.Now()) < e.health.commandRefusedUntil.Load()
}

// diskProblem returns what is wrong with the disk; the result has no code if nothing is. A full disk also looks
// stuck, but is reported as full, because that is the cause.
func (e *Engine) diskProblem() diagnosis.Observation {
	stuckFor := e.DiskStuckFor().Round(time.Second)
	switch {
	case e.DiskFull() && e.DiskStuckFor() > 0:
		return diagnosis.Observation{Code: diagnosis.DiskFull, Evidence: fmt.Sprintf("the disk is full, and writes have waited for %v", stuckFor)}
	case e.DiskFull():
		return diagnosis.Observation{Code: diagnosis.DiskFull, Evidence: "the disk is full: it has no space for the next file of the log"}
	case e.DiskStuckFor() > 0:
		return diagnosis.Observation{Code: diagnosis.DiskStuck, Evidence: fmt.Sprintf("the disk has completed no write for %v", stuckFor)}
	}
	return diagnosis.Observation{}
}

// Problems returns what is wrong with the event loop, the disk, the stored data and the tree, and which replaced machines still run.
// Any goroutine may call it.
func (e *Engine) Problems() []diagnosis.Observation {
	all := slices.Concat(e.eventLoopAndDiskProblems(), e.divergence.observations(), e.mismatches.observations(), e.replacedMachineProblems())
	if failure := e.health.snapshotFailure.Load(); failure != nil {
		all = append(all, diagnosis.Observation{Code: diagnosis.SnapshotsFail, Evidence: *failure})
	}
	if e.health.reapsLate.Load() {
		all = append(all, diagnosis.Observation{Code: diagnosis.ReapingBehind, Evidence: "the removals of one scan take longer than reap_interval"})
	}
	if why := e.whyTableIsOutdated(); why != "" {
		all = append(all, diagnosis.Observation{Code: diagnosis.TableOutdated, Evidence: why})
	}
	return all
}

func (e *Engine) eventLoopAndDiskProblems() (all []diagnosis.Observation) {
	if d := e.timeSinceLastTick(); d > stallMax {
		evidence := fmt.Sprintf("the event loop has not run for %v", d.Round(time.Second))
		all = append(all, diagnosis.Observation{Code: diagnosis.Stalled, Evidence: evidence})
	}
	if observation := e.diskProblem(); observation.Code != "" {
		all = append(all, observation)
	}
	if e.CommitsAreStalled() {
		all = append(all, diagnosis.Observation{Code: diagnosis.WritesWait, Evidence: writesWait})
	}
	if e.health.damaged.Load() {
		all = append(all, diagnosis.Observation{Code: diagnosis.DataDamaged, Evidence: "stored data is damaged and not replaced yet"})
	}
	return all
}

// HealthProblem says why this server is unreliable even if it serves clients; "" if it is healthy. Any goroutine may call it.
func (e *Engine) HealthProblem() string {
	if e.Stopping() {
		return "this server is stopping"
	}
	for _, observation := range e.eventLoopAndDiskProblems() {
		if observation.Code == diagnosis.DiskFull && e.DiskStuckFor() == 0 {
			continue // the log's current file is not full yet
		}
		// A failing health check invites a restart, which would lose the good copy in memory, so the message warns
		// against that.
		if observation.Code == diagnosis.DataDamaged {
			return observation.Evidence + "; see the server's log, and do not restart it"
		}
		return observation.Evidence
	}
	return ""
}
