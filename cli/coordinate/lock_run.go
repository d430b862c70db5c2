package coordinate

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

const fencingVariable = "ZABKEEPER_FENCING_TOKEN"

// releaseTime limits how long releasing a lock may take.
const releaseTime = 5 * time.Second

// run runs the command and then releases the lock, unless it was lost: then the
// end of the session removes it. An error means that the command did not start.
func (l *lockedCommand) run(held *recipes.Held) (status int, lost bool, err error) {
	// The kernel kills the command when the thread that started it ends (see
	// withParent). If this process is killed, the lock goes to the next in the
	// queue, so the command must not continue.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer func() {
		if !lost {
			ctx, cancel := context.WithTimeout(context.Background(), releaseTime)
			defer cancel()
			_ = held.Release(ctx) // if this fails, the end of the session does it
		}
	}()
	_, onTerminal := console.Terminal(l.env.Stdin)
	cmd := exec.Command(l.args[0], l.args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = l.env.Stdin, console.Direct(l.env.Stdout), l.env.Stderr
	cmd.Env = append(os.Environ(), fencingVariable+"="+strconv.FormatInt(held.Token(), 10))
	// Signals to a process group also reach the command's children. But a group
	// of its own could not read from the terminal.
	cmd.SysProcAttr = withParent(&syscall.SysProcAttr{Setpgid: !onTerminal})
	cmd.WaitDelay = time.Second // some children keep the streams open
	if err := cmd.Start(); err != nil {
		return startStatus(err), false, err
	}
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	send := func(s syscall.Signal) {
		pid := cmd.Process.Pid
		if !onTerminal {
			pid = -pid
		}
		_ = syscall.Kill(pid, s) // the command may have ended
	}
	for {
		select {
		case err := <-done:
			status, err := commandStatus(cmd, err)
			return status, false, err
		case s := <-l.signals:
			if !onTerminal || s != syscall.SIGINT { // the terminal sends Ctrl-C to the command, too
				send(s.(syscall.Signal))
			}
		case <-held.Lost():
			l.end(held.Err(), send, done)
			return statusLost, true, nil
		}
	}
}

// end stops the command because the lock is lost.
func (l *lockedCommand) end(why error, send func(syscall.Signal), done <-chan error) {
	l.notify("%s is lost (%s); stopping the command", l.path, client.Describe(why))
	send(syscall.SIGTERM)
	grace := time.NewTimer(l.flags.grace)
	defer grace.Stop()
	select {
	case <-done: // the exit status of a command that was stopped does not matter
	case <-grace.C:
		send(syscall.SIGKILL)
		<-done
	}
}

func startStatus(err error) int {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return 127
	}
	return 126
}

// commandStatus returns the exit status for the way the command ended.
func commandStatus(cmd *exec.Cmd, err error) (int, error) {
	var failed *exec.ExitError
	switch {
	case err == nil || errors.Is(err, exec.ErrWaitDelay):
		return 0, nil
	case !errors.As(err, &failed):
		return statusLocking, err
	}
	if ws, ok := failed.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return 128 + int(ws.Signal()), nil
	}
	return cmd.ProcessState.ExitCode(), nil
}
