package monitor

import (
	"os"
	"strings"
)

// kernel returns the version of the Linux kernel, or "" on other systems.
func kernel() string {
	b, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	return strings.TrimSpace(string(b))
}

// openFiles returns the number of open file descriptors, or 0 if it is unknown.
func openFiles() int {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return 0
	}
	return len(entries)
}
