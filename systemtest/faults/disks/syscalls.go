//go:build linux

package disks

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A server syncs its files with syncCalls, or in the background with backgroundCalls. inject makes backgroundCalls
// fail, so that the server falls back to syncCalls, into which faults can be injected.
const (
	syncCalls       = "fsync,fdatasync"
	backgroundCalls = "io_submit,io_uring_enter"
)

// FailSyncs makes every sync of a process fail with EIO until the returned function is called.
func FailSyncs(t testing.TB, pid int) (stop func()) {
	t.Helper()
	return inject(t, pid, "error=EIO")
}

// SlowSyncs delays every sync of a process until the returned function is called.
func SlowSyncs(t testing.TB, pid int, by time.Duration) (stop func()) {
	t.Helper()
	return inject(t, pid, fmt.Sprintf("delay_enter=%d", by.Microseconds()))
}

// HangSyncs keeps every sync of a process from returning until the returned function is called.
func HangSyncs(t testing.TB, pid int) (stop func()) {
	t.Helper()
	return SlowSyncs(t, pid, 30*time.Minute)
}

// inject attaches strace to a process, and waits until it is attached.
func inject(t testing.TB, pid int, what string) (stop func()) {
	t.Helper()
	cmd := exec.Command("strace", "-f", "-p", fmt.Sprint(pid), "-e", "trace="+syncCalls+","+backgroundCalls,
		"-e", "inject="+syncCalls+":"+what, "-e", "inject="+backgroundCalls+":error=ENOSYS", "-e", "signal=none", "-o",
		"/dev/null")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewReader(stderr)
	first, _ := lines.ReadString('\n')
	done := make(chan struct{})
	go func() {
		_, _ = io.Copy(io.Discard, lines)
		_ = cmd.Wait()
		close(done)
	}()
	stop = func() {
		_ = cmd.Process.Signal(syscall.SIGINT) // strace detaches
		<-done
	}
	t.Cleanup(stop)
	if !strings.Contains(first, "attached") {
		t.Logf("strace -p %d: %s", pid, first) // the process may have ended
	}
	return stop
}
