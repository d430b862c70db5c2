package monitor

import (
	"os"
	"strings"
)

// kernelVersion returns the version of the Linux kernel, or "" on other systems.
func kernelVersion() string {
	b, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	return strings.TrimSpace(string(b))
}

// openFileCount returns the number of open file descriptors, or 0 if it is unknown.
func openFileCount() int {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return 0
	}
	return len(entries)
}
