package resources

import (
	"io/fs"
	"os"
	"path"
	"strconv"
)

// SharedMemory returns how many bytes this process and the servers on its machine can use together before the OOM
// killer ends one of them, or 0 if that is unknown. The limits of the process's cgroup count only if another process of
// this program is in that cgroup, as in a server's container.
func SharedMemory() int64 { return sharedMemory(os.DirFS("/"), os.Getpid()) }

func sharedMemory(root fs.FS, pid int) int64 {
	meminfo := read(root, "/proc/meminfo")
	lowest := (number(field(meminfo, "MemTotal:")) + number(field(meminfo, "SwapTotal:"))) << 10
	if !sharesCgroup(root, pid) {
		return lowest
	}
	cgroupLimits(root, func(bytes int64, file string) {
		if bytes > 0 && path.Base(file) != softLimitFile {
			lowest = min(lowest, bytes)
		}
	})
	return lowest
}

// sharesCgroup reports whether another process has the same name and the same cgroups as this one.
func sharesCgroup(root fs.FS, pid int) bool {
	name, groups := read(root, "/proc/self/comm"), read(root, "/proc/self/cgroup")
	entries, _ := fs.ReadDir(root, "proc") // without it, no other process is known
	for _, entry := range entries {
		other, err := strconv.Atoi(entry.Name())
		if err != nil || other == pid {
			continue
		}
		dir := path.Join("/proc", entry.Name())
		if read(root, dir+"/comm") == name && read(root, dir+"/cgroup") == groups {
			return true
		}
	}
	return false
}
