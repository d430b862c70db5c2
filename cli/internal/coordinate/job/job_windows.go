package job

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Job is a running command and what it has started. Use it from one goroutine.
type Job struct {
	object windows.Handle
	group  uint32 // the command's process group; 0 on a terminal

	terminated bool // Signal has sent TERM
}

// Start starts cmd. The caller must wait for cmd, and close the Job.
func Start(cmd *exec.Cmd, o Options) (*Job, error) {
	object, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return nil, fmt.Errorf("create a job object: %w", err)
	}
	j := &Job{object: object}
	err = j.limit(windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE)
	// On a terminal, the command stays in this process's group, because a new group would not receive Ctrl-C.
	if !o.OnTerminal {
		cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: windows.CREATE_NEW_PROCESS_GROUP}
	}
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		err = j.adopt(cmd)
	}
	if err != nil {
		j.Close()
		return nil, err
	}
	if !o.OnTerminal {
		j.group = uint32(cmd.Process.Pid)
	}
	return j, nil
}

func (j *Job) limit(flags uint32) error {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = flags
	_, err := windows.SetInformationJobObject(j.object, windows.JobObjectExtendedLimitInformation,
		uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	return err
}

func (j *Job) adopt(cmd *exec.Cmd) error {
	var failed error
	err := cmd.Process.WithHandle(func(h uintptr) {
		if failed = windows.AssignProcessToJobObject(j.object, windows.Handle(h)); failed != nil {
			if state, _ := windows.WaitForSingleObject(windows.Handle(h), 0); state == windows.WAIT_OBJECT_0 {
				failed = nil // it has ended already
			}
		}
	})
	if err = errors.Join(err, failed); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return fmt.Errorf("add the command to a job object: %w", err)
	}
	return nil
}

// Signal ends all processes of the job if s is KILL. For any other signal it sends Ctrl-Break, unless the job is on a
// terminal.
func (j *Job) Signal(s syscall.Signal) {
	j.terminated = j.terminated || s == syscall.SIGTERM
	switch {
	case s == syscall.SIGKILL:
		_ = windows.TerminateJobObject(j.object, 128+uint32(s)) // this fails if they have already ended
	case j.group != 0:
		_ = windows.GenerateConsoleCtrlEvent(windows.CTRL_BREAK_EVENT, j.group)
	}
}

// Terminate sends TERM to the job.
func (j *Job) Terminate() { j.Signal(syscall.SIGTERM) }

// Working is Running, because a Windows process cannot detach as a daemon does.
func (j *Job) Working() bool { return j.Running() }

// Programs returns the name and the PID of each process of the job. Only Linux tells them.
func (j *Job) Programs() []string { return nil }

// TerminateOnce sends TERM to the job, unless Signal has done that. Many programs abort their shutdown at a second one.
func (j *Job) TerminateOnce() {
	if !j.terminated {
		j.Signal(syscall.SIGTERM)
	}
}

// Forward passes on a signal that this process has received, unless the terminal has sent it to the job, too.
func (j *Job) Forward(s syscall.Signal) { j.Signal(s) }

// WasInterrupted reports false, because on Windows the only sign of Ctrl-C is the signal itself.
func (j *Job) WasInterrupted() bool { return false }

// Events returns signals that the caller must pass to Handle while the command runs. Windows has none.
func (j *Job) Events() <-chan os.Signal { return nil }

// Handle does what one of the Events requires.
func (j *Job) Handle(os.Signal) {}

// Running reports whether any process of the job runs.
func (j *Job) Running() bool {
	var counts struct { // JOBOBJECT_BASIC_ACCOUNTING_INFORMATION
		_            [4]int64
		_, _, active uint32
		_            uint32
	}
	err := windows.QueryInformationJobObject(j.object, windows.JobObjectBasicAccountingInformation,
		uintptr(unsafe.Pointer(&counts)), uint32(unsafe.Sizeof(counts)), nil)
	return err != nil || counts.active > 0
}

// Close stops guarding the job. Any of its processes that are still running keep running.
func (j *Job) Close() {
	// Remove the limit that kills the job when its handle is closed. If this fails, the job's remaining processes end.
	_ = j.limit(0)
	_ = windows.CloseHandle(j.object)
}
