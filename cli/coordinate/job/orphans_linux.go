package job

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// adoptOrphans makes this process the parent of every program that loses its own. On a terminal, nothing else shows where a program
// comes from if it has another environment or group. Call it before the command starts.
func (j *Job) adoptOrphans() {
	before, listed := children()
	if !listed {
		return
	}
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		return // as in some emulators; the mark still finds most orphans
	}
	j.adopts = true
	j.priorChildren = map[int]uint64{}
	for _, child := range before {
		j.priorChildren[child.PID] = child.Starttime
	}
	signal.Notify(j.events, syscall.SIGCHLD)
	j.reapOrphans() // those of an earlier job
}

func (j *Job) stopAdopting() {
	if j.adopts {
		_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0) // it has worked before
	}
}

// hasAdopted reports whether a process is an orphan of the job. An earlier child may be the reader of this process's output, which
// bash starts for ">(tee log)".
func (j *Job) hasAdopted(stat *procfs.ProcStat) bool {
	since, isEarlier := j.priorChildren[stat.PID]
	if isEarlier && since == stat.Starttime {
		return false
	}
	return stat.PPID == os.Getpid() && !j.hasStarted(stat.PID)
}

// hasStarted reports whether a process is one for which an exec.Cmd waits.
func (j *Job) hasStarted(pid int) bool {
	return j.command != nil && pid == j.command.Pid || j.watchdog.Is(pid) || j.witness.Is(pid)
}

// reapOrphans does what init would do. Otherwise a script that waits for a daemon's end would find its process for ever.
func (j *Job) reapOrphans() {
	if !j.adopts {
		return
	}
	all, _ := children()
	for _, child := range all {
		if hasEnded(&child) && !j.hasStarted(child.PID) {
			_, _ = syscall.Wait4(child.PID, nil, syscall.WNOHANG, nil) // its status is of no interest
		}
	}
}

// children returns the children of this process, if /proc lists them.
func children() (own []procfs.ProcStat, listed bool) {
	all, listed := listAll()
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && stat.PPID == os.Getpid() {
			own = append(own, stat)
		}
	}
	return own, listed
}
