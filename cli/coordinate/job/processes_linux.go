package job

import (
	"os"
	"slices"
	"syscall"

	"github.com/prometheus/procfs"
)

// processes returns the processes of the job that have not ended, if /proc lists them.
func (j *Job) processes() (pids []int, listed bool) {
	all, err := procfs.AllProcs()
	if self, unknown := procfs.Self(); err != nil || unknown != nil || self.PID != os.Getpid() { // /proc of another namespace
		return nil, false
	}
	group := j.first.Pid
	if j.o.OnTerminal {
		group = syscall.Getpgrp()
	}
	parents := map[int]int{}
	for _, p := range all {
		stat, err := p.Stat()
		if err != nil || stat.PGRP != group || stat.State == "Z" && stat.NumThreads <= 1 || p.PID == os.Getpid() {
			continue
		}
		if !j.o.OnTerminal || j.known[p.PID] || j.marked(p) {
			pids = append(pids, p.PID)
		} else {
			parents[p.PID] = stat.PPID
		}
	}
	for i := 0; i < len(pids); i++ { // descendants with an environment of their own
		for pid, parent := range parents {
			if parent == pids[i] {
				pids = append(pids, pid)
				delete(parents, pid)
			}
		}
	}
	clear(j.known)
	for _, pid := range pids {
		j.known[pid] = true
	}
	return pids, true
}

func (j *Job) marked(p procfs.Proc) bool {
	environment, _ := p.Environ() // empty for another user's process
	return slices.Contains(environment, j.o.Mark)
}
