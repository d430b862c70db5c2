//go:build linux

package disks

import (
	"errors"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// The test only has a lower bound for the time, which no load on the machine can break.
func TestSlowDelaysSyncs(t *testing.T) {
	Need(t)
	// A kernel that knows the flags complains about the missing filter.
	if _, _, e := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, filterFlags, 0); e != unix.EFAULT {
		t.Skipf("skipped: no seccomp of Linux 5.19: %v", e)
	}
	slowDisk, err := NewSlow()
	if errors.Is(err, unix.EBUSY) {
		t.Skip("skipped: the container engine has the only seccomp listener")
	}
	require.NoError(t, err)
	defer slowDisk.Close()
	const delay = 300 * time.Millisecond
	slowDisk.Set(delay)
	cmd, begin := exec.Command("timeout", "-s", "KILL", "60", "sync", t.TempDir()), time.Now()
	require.NoError(t, slowDisk.Start(cmd.Start))
	if err := cmd.Wait(); err != nil || time.Since(begin) < delay {
		t.Errorf("a sync took %v: %v", time.Since(begin), err)
	}
}
