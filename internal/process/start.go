package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// Process is a program that Start has started. A nil Process counts as not running.
type Process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
}

// Start starts a program, which is killed if this process ends first. Its output is appended to the given log file.
func Start(cmd *exec.Cmd, log string) (*Process, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = out.Close() }()
	cmd.Stdout, cmd.Stderr = out, out
	EndWithParent(cmd)
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &Process{cmd: cmd, log: log, ended: make(chan struct{})}
	go func() {
		_ = cmd.Wait()
		close(p.ended)
	}()
	return p, nil
}

// EndWithParent arranges for a program to be killed when this process ends. Call it before the program starts.
func EndWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	endWithParent(cmd.SysProcAttr)
}

// PID is the number of the process.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Running reports whether the program has not ended yet.
func (p *Process) Running() bool {
	if p == nil {
		return false
	}
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Ended reports whether the program does not run.
func (p *Process) Ended() bool { return !p.Running() }

// Wait waits until the program has ended.
func (p *Process) Wait() { <-p.ended }

// ErrEnded means that a program has ended by itself.
var ErrEnded = errors.New("the program has ended")

// Await polls until condition returns true, the program ends, or the timeout passes. In the last two cases, the error
// includes the end of the program's log.
func (p *Process) Await(ctx context.Context, timeout time.Duration, condition func() bool) error {
	for deadline := time.Now().Add(timeout); !condition(); {
		switch {
		case p.Ended():
			return fmt.Errorf("%w: %s", ErrEnded, p.LogTail())
		case time.Now().After(deadline):
			return fmt.Errorf("not in %v: %s", timeout, p.LogTail())
		case !wait.For(10*time.Millisecond, ctx.Done()):
			return context.Cause(ctx)
		}
	}
	return nil
}

// Signal sends a signal; a program that has ended gets none.
func (p *Process) Signal(s os.Signal) { _ = p.cmd.Process.Signal(s) }

// Kill ends the program at once, as kill -9 does, and waits for its end.
func (p *Process) Kill() {
	if p != nil {
		p.Signal(syscall.SIGKILL)
		p.Wait()
	}
}

// End asks the program to end, and kills it if it still runs after the timeout.
func (p *Process) End(timeout time.Duration) {
	if !p.Running() {
		return
	}
	p.Signal(syscall.SIGTERM)
	select {
	case <-p.ended:
	case <-time.After(timeout):
		p.Kill()
	}
}

// LogTail returns the end of the program's log file. It is long enough to include the error that precedes a Java program's
// stack traces.
func (p *Process) LogTail() string {
	b, err := os.ReadFile(p.log)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(b[max(0, len(b)-16_000):]))
}
