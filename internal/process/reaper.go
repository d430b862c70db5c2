package process

import (
	"os/exec"
	"sync"
)

// Reaper does the duty of process 1 for a program that runs one command at a time: it waits for the orphans that those
// commands leave, which would otherwise remain as zombies. The zero value only runs commands.
type Reaper struct {
	mu      sync.Mutex
	reaps   bool
	command int // the PID for which Run waits, or 0
}

// Run is cmd.Run. While the Reaper is started, the program must start its children in no other way.
func (r *Reaper) Run(cmd *exec.Cmd) error {
	r.mu.Lock()
	err := cmd.Start()
	if err == nil {
		r.command = cmd.Process.Pid
	}
	r.mu.Unlock()
	if err != nil {
		return err
	}
	err = cmd.Wait()
	r.mu.Lock()
	r.command = 0
	r.mu.Unlock()
	r.reap() // the ended command may have hidden other zombies
	return err
}

func (r *Reaper) reap() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reaps {
		reapUntil(r.command)
	}
}
