package resources

import (
	"io/fs"
	"os"
	"path"
)

// reserveBytesMax is how much memory must stay free to avoid the OOM killer: about as much as a process can allocate
// before it notices a shortage and exits.
const reserveBytesMax = 32 << 20

// Shortage returns a function that reports whether the memory that SharedMemory describes is almost used up. It is cheap enough
// to be polled.
func Shortage() func() bool { return shortage(os.DirFS("/"), os.Getpid()) }

func shortage(root fs.FS, pid int) func() bool {
	limits := map[string]int64{} // by the file that has the cgroup's usage
	if sharesCgroup(root, pid) {
		cgroupLimits(root, func(bytes int64, file string) {
			if bytes > 0 && bytes < unlimitedMin && path.Base(file) != softLimitFile {
				limits[path.Join(path.Dir(file), "memory.stat")] = bytes
			}
		})
	}
	return func() bool {
		// Swap does not count for a cgroup, because many containers are not allowed to use it.
		for file, limit := range limits {
			if isShort(limit-usedBytes(read(root, file)), limit) {
				return true
			}
		}
		meminfo := read(root, "/proc/meminfo")
		bytesOf := func(name string) int64 { return number(field(meminfo, name)) << 10 }
		return field(meminfo, "MemAvailable:") != "" && isShort(bytesOf("MemAvailable:")+bytesOf("SwapFree:"), bytesOf("MemTotal:"))
	}
}

func isShort(free, total int64) bool { return free < min(reserveBytesMax, total/16) }

// usedBytes returns the memory that a cgroup uses apart from caches. stat is its memory.stat, in v1 or v2.
func usedBytes(stat string) int64 {
	bytesOf := func(name string) int64 { return number(field(stat, name+" ")) }
	return max(bytesOf("anon")+bytesOf("shmem"), bytesOf("total_rss")+bytesOf("total_shmem"))
}
