package main

import (
	"fmt"
	"os"

	"github.com/prometheus/procfs"
)

// resetPeakMemory resets the kernel's record of each server's peak resident memory.
func (e *ensemble) resetPeakMemory() error {
	for _, pid := range e.pids() {
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", pid), []byte("5"), 0); err != nil { // see proc(5)
			return err
		}
	}
	return nil
}

// peakMemory returns the most megabytes that any server has had resident since its start, or since resetPeakMemory.
func (e *ensemble) peakMemory() (most float64, err error) {
	for _, pid := range e.pids() {
		p, err := procfs.NewProc(pid)
		if err != nil {
			return 0, err
		}
		status, err := p.NewStatus()
		if err != nil {
			return 0, err
		}
		most = max(most, float64(status.VmHWM)/1e6)
	}
	return most, nil
}
