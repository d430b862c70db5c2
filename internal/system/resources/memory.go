package resources

import (
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
)

// MemoryLimit is how much memory the process may use.
type MemoryLimit struct {
	Bytes  int64  // 0 if no limit can be read
	Source string // the file or setting that has the limit
	// Tolerated is how much the process can use beyond Bytes before the OOM killer ends it. It is 0 unless Bytes is a
	// soft limit (memory.high), above which the kernel only slows the process down when it allocates.
	Tolerated int64
	// WithSockets is the lowest limit that also counts the buffers of sockets, as cgroup v2 does; 0 for none.
	WithSockets int64
	// GroupHidden is set if Bytes is the memory of the whole machine, but the process is in a cgroup whose limits it
	// cannot read.
	GroupHidden bool
}

const dataLimit = "ulimit -d"

// CountsGaps reports whether the limit also counts the gaps in the heap, which the process has given back to the system.
func (m MemoryLimit) CountsGaps() bool { return m.Source == dataLimit }

// Memory returns the lowest of these limits: the machine's memory, the limits of the process's cgroups (as in a
// container), ulimit -d, and GOMEMLIMIT. It caches its first result, because a server derives the garbage collector's
// limit from it.
func Memory() MemoryLimit { return cachedMemory() }

var cachedMemory = sync.OnceValue(func() MemoryLimit { return memory(os.DirFS("/"), debug.SetMemoryLimit(-1)) })

// runtimeMappedBytes is the memory that Go's runtime maps but hardly uses. Of all the limits, only ulimit -d counts
// that memory.
const runtimeMappedBytes = 68 << 20

// unlimitedMin is the lowest number that counts as "unlimited". A comparison with math.MaxInt64 would not do, because
// cgroup v1 reports that value rounded down to whole pages.
const unlimitedMin = math.MaxInt64 / 2

// memory computes the result of Memory. Its arguments are the root of the file system and the memory limit of Go's
// runtime.
func memory(root fs.FS, runtimeLimit int64) (lowest MemoryLimit) {
	hard := int64(unlimitedMin)
	consider := func(bytes int64, source string) {
		if bytes <= 0 || bytes >= unlimitedMin {
			return
		}
		if path.Base(source) != softLimitFile {
			hard = min(hard, bytes)
		}
		if lowest.Bytes == 0 || bytes < lowest.Bytes {
			lowest.Bytes, lowest.Source = bytes, source
		}
		if countsSockets(source) && (lowest.WithSockets == 0 || bytes < lowest.WithSockets) {
			lowest.WithSockets = bytes
		}
	}
	const meminfo = "/proc/meminfo"
	consider(number(field(read(root, meminfo), "MemTotal:"))<<10, meminfo)
	consider(number(field(read(root, "/proc/self/limits"), "Max data size"))-runtimeMappedBytes, dataLimit)
	consider(runtimeLimit, "GOMEMLIMIT")
	readable := cgroupLimits(root, consider)
	lowest.GroupHidden = !readable && lowest.Source == meminfo
	if lowest.Bytes > 0 {
		lowest.Tolerated = hard - lowest.Bytes
	}
	return lowest
}

// read returns the text of a file, which is empty if the file cannot be read.
func read(root fs.FS, file string) string {
	b, _ := fs.ReadFile(root, strings.TrimPrefix(file, "/"))
	return strings.TrimSpace(string(b))
}

func exists(root fs.FS, file string) bool {
	_, err := fs.Stat(root, strings.TrimPrefix(file, "/"))
	return err == nil
}

// field finds the line that begins with the given name, and returns the first word after that name.
func field(text, name string) string {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			return word
		}
	}
	return ""
}

// number parses an integer. It returns 0 for any other text, such as "max".
func number(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}
