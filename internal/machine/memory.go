package machine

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
	// Tolerated is how much more the process can take before it is ended. It is 0 unless Bytes is a soft limit (memory.high),
	// beyond which the kernel only slows the process down.
	Tolerated int64
	// GroupHidden is set if Bytes is the memory of the whole machine, but the process is in a control group whose limits it
	// cannot read.
	GroupHidden bool
}

const dataLimit = "ulimit -d"

// CountsGaps reports whether the limit also counts the gaps in the heap, which the process has given back to the system.
func (m MemoryLimit) CountsGaps() bool { return m.Source == dataLimit }

// Memory returns the least of the machine's memory, the limits of the process's control groups, which a container has, ulimit -d,
// and GOMEMLIMIT. It keeps its first answer, from which a server derives the collector's limit.
func Memory() MemoryLimit { return firstMemory() }

var firstMemory = sync.OnceValue(func() MemoryLimit { return memory(os.DirFS("/"), debug.SetMemoryLimit(-1)) })

// untouchedBytes is what Go's runtime maps and hardly uses. Only ulimit -d counts it.
const untouchedBytes = 68 << 20

// noLimitFrom is the least number that stands for "unlimited". Version 1 of control groups rounds that down to whole pages.
const noLimitFrom = math.MaxInt64 / 2

// memory is Memory with the root of the file system and the limit of Go's runtime.
func memory(root fs.FS, runtimeLimit int64) (least MemoryLimit) {
	hard := int64(noLimitFrom)
	found := func(bytes int64, source string) {
		if bytes <= 0 || bytes >= noLimitFrom {
			return
		}
		if path.Base(source) != softLimitFile {
			hard = min(hard, bytes)
		}
		if least.Bytes == 0 || bytes < least.Bytes {
			least = MemoryLimit{Bytes: bytes, Source: source}
		}
	}
	const meminfo = "/proc/meminfo"
	found(number(field(read(root, meminfo), "MemTotal:"))<<10, meminfo)
	found(number(field(read(root, "/proc/self/limits"), "Max data size"))-untouchedBytes, dataLimit)
	found(runtimeLimit, "GOMEMLIMIT")
	readable := groupLimits(root, found)
	least.GroupHidden = !readable && least.Source == meminfo
	if least.Bytes > 0 {
		least.Tolerated = hard - least.Bytes
	}
	return least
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

// field returns the first word after name, in the line that begins with it.
func field(text, name string) string {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			return word
		}
	}
	return ""
}

// number returns 0 for a text like "max".
func number(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}
