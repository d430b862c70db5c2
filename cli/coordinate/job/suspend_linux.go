package job

import (
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	// pauseTime is how long a program may take to stop by itself after Ctrl-Z. An editor restores the terminal first.
	pauseTime = time.Second
	// pausePoll is how often such a program is checked.
	pausePoll = 10 * time.Millisecond
)

// stopSignals are how a terminal stops a process group: for Ctrl-Z, and for using the terminal from the background.
var stopSignals = []syscall.Signal{syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU}

// catchSuspension makes Events of the stopSignals, except those that would not have stopped this process.
func (j *Job) catchSuspension() {
	session, _ := unix.Getsid(0) // it cannot fail for this process
	if session == syscall.Getpgrp() {
		return // no shell controls this group, so none would continue it
	}
	for _, s := range stopSignals {
		if heeds(s) {
			signal.Notify(j.events, s)
			j.caught = append(j.caught, s)
		}
	}
}

// AllowOutput lets this process write to its terminal from the background until Close. A terminal that forbids this would stop the
// job instead. Call it when the job must end, and Events are no longer handled.
func (j *Job) AllowOutput() {
	if slices.Contains(j.caught, syscall.SIGTTOU) {
		signal.Ignore(syscall.SIGTTOU)
	}
}

// releaseSuspension lets the stopSignals stop this process again. Package signal would leave its handler in place, which drops them.
// A write from the background would then be retried without end, if the terminal forbids it.
func (j *Job) releaseSuspension() {
	const signalSetBytes = 8
	var defaultAction [4]uint64 // a struct sigaction of zeros
	for _, s := range j.caught {
		signal.Ignore(s) // so that the next Notify installs the handler again
		_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(s), uintptr(unsafe.Pointer(&defaultAction)), 0, signalSetBytes, 0, 0)
	}
}

// heeds reports whether /proc says that this process does not ignore a signal. Package signal does not know that for the stopSignals.
func heeds(s syscall.Signal) bool {
	status, _ := os.ReadFile("/proc/self/status") // empty if it cannot be read
	found := regexp.MustCompile(`SigIgn:\s*(\w+)`).FindSubmatch(status)
	if found == nil {
		return false
	}
	ignored, err := strconv.ParseUint(string(found[1]), 16, 64)
	return err == nil && ignored&(1<<(s-1)) == 0
}

// suspend stops this process until it is continued. It also stops the programs that have left the group or do not obey Ctrl-Z,
// or they would still work when the lock has expired.
func (j *Job) suspend() {
	var stopped []int
	pids, _ := j.processes()
	for _, pid := range pids {
		group, err := syscall.Getpgid(pid)
		if err == nil && group != syscall.Getpgrp() && !slices.Contains(stopped, group) {
			_ = syscall.Kill(-group, syscall.SIGSTOP) // it may have ended
			stopped = append(stopped, group)
		}
	}
	forced := j.stopRest()
	if !j.groupRuns() { // at the last moment, because nobody would continue this process after its group
		stopSelf()
	}
	for _, group := range stopped {
		_ = syscall.Kill(-group, syscall.SIGCONT)
	}
	if forced { // the group may have been continued before they were stopped
		j.Signal(syscall.SIGCONT)
	}
}

// stopRest sends STOP to the job if a part of it still works after pauseTime, and reports whether it did. It gives up after the same
// time again, because a program may belong to another user.
func (j *Job) stopRest() (forced bool) {
	for began := time.Now(); !j.groupRuns() && !j.isStopped(); time.Sleep(pausePoll) {
		waited := time.Since(began)
		if waited >= pauseTime {
			j.Signal(syscall.SIGSTOP)
			forced = true
		}
		if waited >= 2*pauseTime {
			break
		}
	}
	return forced
}

// isStopped reports whether all processes of the job are stopped.
func (j *Job) isStopped() bool {
	pids, _ := j.processes()
	for _, pid := range pids {
		p, err := procfs.NewProc(pid)
		if err != nil {
			return false // it may have started another one before it ended
		}
		if stat, _ := p.Stat(); stat.State != "T" && stat.State != "t" {
			return false
		}
	}
	return true
}

// groupRuns reports whether the witness shows that the group of this process is not stopped. The kernel drops a TSTP when the group is
// continued, but not one that Go has already taken. A program that answers Ctrl-Z by stopping its whole group causes such a TSTP.
func (j *Job) groupRuns() bool {
	if j.witness == nil {
		return false
	}
	witness, err := procfs.NewProc(j.witness.cmd.Process.Pid)
	if err != nil {
		return false
	}
	for range 1000 {
		stat, err := witness.Stat()
		if err != nil {
			return false
		}
		if stat.State != "R" && stat.State != "D" {
			return stat.State == "S"
		}
		time.Sleep(time.Millisecond) // it has yet to act on a signal
	}
	return false
}

// stopSelf returns when this process is continued. A signal to the whole process could arrive after that return. It cannot be TSTP,
// which this process catches.
func stopSelf() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	_ = syscall.Tgkill(os.Getpid(), syscall.Gettid(), syscall.SIGSTOP) // this thread exists
}
