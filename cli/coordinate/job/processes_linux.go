package job

import (
	"os"
	"slices"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// processes returns the processes of the job that have not ended, if /proc lists them.
func (j *Job) processes() (pids []int, listed bool) {
	all, err := procfs.AllProcs()
	if self, unknown := procfs.Self(); err != nil || unknown != nil || self.PID != os.Getpid() { // /proc of another namespace
		return nil, false
	}
	group := j.group()
	session, _ := unix.Getsid(0) // it cannot fail for this process
	parents, started := map[int]int{}, map[int]uint64{}
	for _, p := range all {
		stat, err := p.Stat()
		if err != nil || stat.Session != session || stat.State == "Z" && stat.NumThreads <= 1 || p.PID == os.Getpid() {
			continue
		}
		started[p.PID] = stat.Starttime
		since, known := j.known[p.PID]
		if known && since == stat.Starttime || stat.PGRP == group && (!j.o.OnTerminal || p.PID == j.first.Pid || j.marked(p)) {
			pids = append(pids, p.PID)
		} else {
			parents[p.PID] = stat.PPID
		}
	}
	for i := 0; i < len(pids); i++ { // descendants with an environment or a group of their own
		for pid, parent := range parents {
			if parent == pids[i] {
				pids = append(pids, pid)
				delete(parents, pid)
			}
		}
	}
	clear(j.known)
	for _, pid := range pids {
		j.known[pid] = started[pid]
	}
	return pids, true
}

func (j *Job) marked(p procfs.Proc) bool {
	environment, _ := p.Environ() // empty for another user's process
	return slices.Contains(environment, j.o.Mark)
}
