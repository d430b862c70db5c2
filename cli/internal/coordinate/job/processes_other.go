//go:build unix && !linux

package job

import "os"

func (j *Job) processes(bool) (pids []int, listed bool) { return nil, false }

// Working is Running, because only on Linux can a process that has detached be part of the job.
func (j *Job) Working() bool { return j.Running() }

// Programs returns the name and the PID of each process of the job. Only Linux tells them.
func (j *Job) Programs() []string { return nil }

func (j *Job) hasOrphans() bool { return false }

func (j *Job) adoptOrphans() {}

func (j *Job) reapOrphans() {}

func (j *Job) stopAdopting() {}

// Handle does what one of the Events requires. Only Linux has any.
func (j *Job) Handle(os.Signal) {}
