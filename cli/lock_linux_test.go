package cli

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// TestLockDoesNotRepeatItsCaller: on a terminal, zabkeeper starts itself again to hold the lock. A program that only calls Execute
// must not be started again.
func TestLockDoesNotRepeatItsCaller(t *testing.T) {
	if isCaller := flag.Arg(0) == "lock"; isCaller {
		fmt.Println("started")
		os.Exit(Execute(flag.Args(), os.Stdin, os.Stdout, os.Stderr))
	}
	_, addr := newServer(t)
	_, tty := openTerminal(t)
	ctx, cancel := context.WithTimeout(t.Context(), childTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$", "lock", "--server", addr, "/l", "echo", "held")
	cmd.Stdin = tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if out, err := cmd.Output(); err != nil || string(out) != "started\nheld\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
