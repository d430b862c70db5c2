package recipes_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// awaitProgram returns the process whose number is in a file. It is killed at the end of the test.
func awaitProgram(t *testing.T, dir, file string) int {
	t.Helper()
	pid := awaitNumber(t, filepath.Join(dir, file))
	if p, err := os.FindProcess(pid); err == nil {
		t.Cleanup(func() { _ = p.Kill() })
	}
	return pid
}

func press(t *testing.T, user io.Writer, keys string) {
	t.Helper()
	_, err := io.WriteString(user, keys)
	require.NoError(t, err)
}

// state returns the letter by which ps shows the state of a process, or "" if there is no such process.
func state(pid int) string {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return ""
	}
	stat, _ := p.Stat()
	return stat.State
}

// TestOrphansEndWithTheJobOnATerminal: neither an environment nor a group of its own hides a program whose parent has ended. A program
// that the caller has started before the lock is not part of the job.
func TestOrphansEndWithTheJobOnATerminal(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `(trap '' HUP; exec sleep 600) & echo $! >earlier
		exec $WRAP sh -c 'trap "" HUP
			(env -i sh -c "echo \$\$ >bare; exec sleep 600" &)
			(timeout 600 sh -c "echo \$\$ >grouped; exec sleep 600" &)
			echo $PPID >lock
			exec sleep 600'`)
	lock := awaitProgram(t, dir, "lock")
	earlier := awaitProgram(t, dir, "earlier")
	orphans := map[string]int{"bare": awaitProgram(t, dir, "bare"), "grouped": awaitProgram(t, dir, "grouped")}
	require.NoError(t, syscall.Kill(lock, syscall.SIGTERM))
	processes.Eventually(t, "the lock ends", func() bool { return !runs(lock) })
	for name, pid := range orphans {
		if runs(pid) {
			t.Errorf("the %s orphan runs after the release", name)
		}
	}
	if !runs(earlier) {
		t.Error("the caller's program has ended, too")
	}
}

// TestEndedOrphanLeavesNoZombie: scripts wait for the end of a daemon with kill -0.
func TestEndedOrphanLeavesNoZombie(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `$WRAP sh -c '(sleep 600 & echo $! >orphan); echo $PPID >lock; exec sleep 600'`)
	awaitProgram(t, dir, "lock")
	orphan := awaitProgram(t, dir, "orphan")
	require.NoError(t, syscall.Kill(orphan, syscall.SIGKILL))
	processes.Eventually(t, "the orphan's process is gone", func() bool { return state(orphan) == "" })
}

// TestCtrlCEndsTheJobOfAScriptThatExitsAtOnce: the script may be faster than the lock, and its status does not show that there
// was a signal.
func TestCtrlCEndsTheJobOfAScriptThatExitsAtOnce(t *testing.T) {
	t.Parallel()
	dir, user := startOnTerminal(t, `exec $WRAP sh -c 'trap "" HUP; trap "exit 0" INT
		sh -c "echo \$\$ >child; exec sleep 600" &
		echo $PPID >lock
		while :; do sleep 0.05; done'`)
	lock := awaitProgram(t, dir, "lock")
	child := awaitProgram(t, dir, "child")
	press(t, user, "\x03")
	processes.Eventually(t, "the lock ends", func() bool { return !runs(lock) })
	if runs(child) {
		t.Error("the program runs after the release")
	}
}

// TestBackgroundJobPausesWithoutItsHolder: the terminal stops the group that uses it, which the holder must have left, however early.
func TestBackgroundJobPausesWithoutItsHolder(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]string{"reading": "read -r line", "changing modes": "stty -echo"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, user := startOnTerminal(t, `exec 2>&1 # bash controls the terminal of its error output
				set -m
				$WRAP sh -c 'echo $PPID >holder; `+use+` </dev/tty && echo 1 >used' &
				echo $! >lock
				wait $! # until it stops
				read -r _ </dev/tty
				fg`)
			lock := awaitProgram(t, dir, "lock")
			holder := awaitProgram(t, dir, "holder")
			processes.Eventually(t, "only the holder runs", func() bool { return state(lock) == "T" && state(holder) == "S" })
			press(t, user, "\n\n")
			awaitNumber(t, filepath.Join(dir, "used"))
		})
	}
}

// TestMessageDoesNotPauseAJobThatMustEnd: a terminal with tostop stops a whole group if one of its programs writes from the background.
func TestMessageDoesNotPauseAJobThatMustEnd(t *testing.T) {
	t.Parallel()
	dir, user := startOnTerminal(t, `exec 2>&1 # bash controls the terminal of its error output
		set -m
		stty tostop </dev/tty
		echo 'trap "" TERM; echo $$ >child; until [ -e end ]; do sleep 0.05; done; echo 1 >cleaned' >program
		${WRAP% /l --} --session-timeout 40s --grace 8s /l sh -c 'echo $PPID >lock; sh program; exit' &
		read -r _ </dev/tty`)
	lock := awaitProgram(t, dir, "lock")
	awaitProgram(t, dir, "child")
	require.NoError(t, syscall.Kill(lock, syscall.SIGTERM))
	var printed atomic.Bool
	go func() {
		line, _ := bufio.NewReader(user).ReadString('\n')
		printed.Store(strings.Contains(line, "has left programs running"))
	}()
	processes.Eventually(t, "the lock prints its message", printed.Load)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "end"), nil, 0o600))
	awaitNumber(t, filepath.Join(dir, "cleaned"))
}

// TestFailedStartEndsInTheBackground: the holder drops the signals of job control, so a write that the terminal forbids would spin.
func TestFailedStartEndsInTheBackground(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `exec 2>&1 # bash controls the terminal of its error output
		set -m
		stty tostop </dev/tty
		$WRAP ./missing &
		wait $!
		echo $? >status`)
	if status := awaitNumber(t, filepath.Join(dir, "status")); status != 127 {
		t.Errorf("got status %d, want 127", status)
	}
}

// TestLockDoesNotPauseWithoutATerminal: its job has another process group there, which the signal does not reach.
func TestLockDoesNotPauseWithoutATerminal(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	cmd := exec.Command("bash", "-c", `set -m; "$@" & exec sleep 600`, "bash",
		processes.Binary, "lock", "--server", c.Addresses()[0], "/l", "sh", "-c", `echo $PPID >lock; until [ -e end ]; do sleep 0.05; done`)
	cmd.Dir = t.TempDir()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	require.NoError(t, cmd.Start())
	defer cmd.Wait()
	defer cmd.Process.Kill()
	lock := awaitProgram(t, cmd.Dir, "lock")
	catches := regexp.MustCompile(`SigCgt:\s*\w+[89a-f]\w{4}\n`) // the bit of signal 20
	processes.Eventually(t, "the lock catches TSTP", func() bool {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", lock))
		return catches.Match(status)
	})
	require.NoError(t, syscall.Kill(lock, syscall.SIGTSTP))
	require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "end"), nil, 0o600))
	processes.Eventually(t, "the lock ends with its command", func() bool { return !runs(lock) })
}

// TestStoppedJobSeesTheEndOfItsDaemon: a script that cleans up would otherwise wait for a zombie until it is killed.
func TestStoppedJobSeesTheEndOfItsDaemon(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `echo '(setsid sleep 600 & echo $! >daemon)
			read -r daemon <daemon
			trap "kill $daemon; while kill -0 $daemon; do sleep 0.05; done; echo 1 >cleaned; exit" TERM
			kill -KILL $PPID
			while :; do sleep 0.05; done' >program
		$WRAP sh -c 'sh program; exit'`)
	awaitProgram(t, dir, "daemon")
	awaitNumber(t, filepath.Join(dir, "cleaned"))
}
