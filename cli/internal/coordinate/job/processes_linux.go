package job

import (
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/zabkeeper/zabkeeper/internal/process"
)

// Handle does what one of the Events requires.
func (j *Job) Handle(s os.Signal) {
	if s == syscall.SIGCHLD {
		j.reapOrphans()
	}
}

// listAll returns all processes, unless /proc is missing or belongs to another namespace.
func listAll() (all procfs.Procs, listed bool) {
	if !hasOwnProc() {
		return nil, false
	}
	all, err := procfs.AllProcs()
	return all, err == nil
}

func hasOwnProc() bool {
	self, err := procfs.Self()
	return err == nil && self.PID == os.Getpid()
}

// Programs returns the name and the PID of each process that is Working, as far as the system tells them.
func (j *Job) Programs() (names []string) {
	for _, stat := range j.attached() {
		names = append(names, fmt.Sprintf("%s with PID %d", stat.Comm, stat.PID))
	}
	return names
}

func statOf(pid int) (procfs.ProcStat, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return procfs.ProcStat{}, err
	}
	return p.Stat()
}

// processes returns the processes of the job that have not ended, if /proc lists them. They include
// its daemons only if both the argument and Options.WithDaemons ask for them.
func (j *Job) processes(withDaemons bool) (pids []int, listed bool) {
	all, listed := listAll()
	if !listed {
		return nil, false
	}
	parents, started := map[int]int{}, map[int]uint64{}
	for _, p := range all {
		stat, err := p.Stat()
		if err != nil || process.HasEnded(&stat) || p.PID == os.Getpid() {
			continue
		}
		if withDaemons && j.o.WithDaemons || j.isInSession(&stat) {
			started[p.PID] = stat.Starttime
		}
		if j.includes(p, &stat) {
			pids = append(pids, p.PID)
		} else {
			parents[p.PID] = stat.PPID
		}
	}
	// Add the descendants of the processes found so far, which may have changed their environment or group.
	for i := 0; i < len(pids); i++ {
		for pid, parent := range parents {
			if parent == pids[i] {
				pids = append(pids, pid)
				delete(parents, pid)
			}
		}
	}
	// Drop the processes of other sessions (daemons) only now, after the search for descendants. The search must pass
	// through such processes: the holder process of a nested 'zabkeeper lock' is in another session, but its child, the
	// nested command, is part of this job.
	pids = slices.DeleteFunc(pids, func(pid int) bool {
		_, inSession := started[pid]
		return !inSession
	})
	clear(j.startTimes)
	for _, pid := range pids {
		j.startTimes[pid] = started[pid]
	}
	return pids, true
}

// includes reports whether a process belongs to the job in its own right, that is, regardless of whether its parent
// does.
func (j *Job) includes(p procfs.Proc, stat *procfs.ProcStat) bool {
	if since, known := j.startTimes[p.PID]; known && since == stat.Starttime {
		return true
	}
	if j.isCommandsID(p.PID) || j.isCommandsID(stat.PGRP) { // even on a terminal, the command may start a group of its own
		return true
	}
	if j.adopts {
		return j.hasAdopted(stat)
	}
	return j.o.OnTerminal && stat.PGRP == j.group && j.hasMark(p)
}

func (j *Job) hasMark(p procfs.Proc) bool {
	environment, _ := p.Environ() // empty for another user's process
	return slices.Contains(environment, j.o.Mark)
}
