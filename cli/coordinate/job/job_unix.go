//go:build unix

package job

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"

	"github.com/zabkeeper/zabkeeper/internal/process"
)

// Job is a running command and what it has started. Use it from one goroutine.
type Job struct {
	o        Options
	first    *os.Process
	known    map[int]uint64 // when the processes that were found last have started
	watchdog *watchdog
}

// Start starts cmd. The caller waits for it, and closes the Job.
func Start(cmd *exec.Cmd, o Options) (*Job, error) {
	if _, hasTerminal := foregroundGroup(); hasTerminal { // the command may open it, as ssh does for a password
		o.OnTerminal = true
	}
	j := &Job{o: o}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: !o.OnTerminal}
	process.EndWithParent(cmd)
	if !o.OnTerminal {
		j.watchdog = startWatchdog()
	}
	if err := cmd.Start(); err != nil {
		j.Close()
		return nil, err
	}
	j.first, j.known = cmd.Process, map[int]uint64{}
	j.watchdog.tell(cmd.Process.Pid)
	return j, nil
}

// Signal sends a signal to all processes of the job.
func (j *Job) Signal(s syscall.Signal) {
	pids, listed := j.processes() // first, because the end of a parent hides its children
	if !j.o.OnTerminal {
		_ = syscall.Kill(-j.first.Pid, s) // they may have ended
	} else if !listed {
		_ = j.first.Signal(s)
	}
	for _, pid := range pids {
		if group, _ := syscall.Getpgid(pid); j.o.OnTerminal || group != j.first.Pid {
			_ = syscall.Kill(pid, s)
		}
	}
}

// Running reports whether any process of the job runs.
func (j *Job) Running() bool {
	if !j.o.OnTerminal && len(j.known) == 0 && syscall.Kill(-j.first.Pid, 0) == syscall.ESRCH {
		return false
	}
	if pids, listed := j.processes(); listed { // without zombies, which stay for ever in a container without an init
		return len(pids) > 0
	}
	return !j.o.OnTerminal || j.first.Signal(syscall.Signal(0)) == nil
}

// Close stops guarding the job. What is left of it keeps running.
func (j *Job) Close() { j.watchdog.dismiss() }

// watchdog is a shell that kills a process group if this process dies, which it learns from the end of its input. It is nil on a machine
// without a shell.
type watchdog struct {
	cmd   *exec.Cmd
	input io.WriteCloser
}

func startWatchdog() *watchdog {
	cmd := exec.Command("/bin/sh", "-c", `trap '' HUP INT TERM; read -r group && { read -r _ || kill -s KILL -- "-$group"; }`)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a signal to the group of this process must not reach it
	input, err := cmd.StdinPipe()
	if err != nil || cmd.Start() != nil {
		return nil
	}
	return &watchdog{cmd, input}
}

func (w *watchdog) tell(group int) {
	if w != nil {
		_, _ = fmt.Fprintln(w.input, group) // it fails only if the watchdog was killed
	}
}

func (w *watchdog) dismiss() {
	if w != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
}
