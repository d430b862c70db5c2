//go:build linux

package disks

import (
	"os/exec"
	"testing"
	"time"
)

// The test only has a lower bound for the time, which no load on the machine can break.
func TestSlowDelaysSyncs(t *testing.T) {
	Need(t)
	s, err := NewSlow()
	if err != nil {
		t.Skip(err)
	}
	defer s.Close()
	const delay = 300 * time.Millisecond
	s.Set(delay)
	cmd, begin := exec.Command("timeout", "-s", "KILL", "60", "sync", t.TempDir()), time.Now()
	if err := s.Start(cmd.Start); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || time.Since(begin) < delay {
		t.Errorf("a sync took %v: %v", time.Since(begin), err)
	}
}
