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

// Memory returns how many bytes the process may use: those of the machine, the limits of its control groups, which a
// container has, ulimit -d, or GOMEMLIMIT, whichever is the least. It keeps its first answer, from which a server derives the
// collector's limit.
func Memory() int64 { return firstMemory() }

var firstMemory = sync.OnceValue(func() int64 { return memory(os.DirFS("/"), debug.SetMemoryLimit(-1)) })

// untouchedBytes is what Go's runtime maps and hardly uses. Only ulimit -d counts it.
const untouchedBytes = 68 << 20

// memory is Memory with the root of the file system and the limit of Go's runtime.
func memory(root fs.FS, least int64) int64 {
	take := func(n int64) {
		if n > 0 && n < least {
			least = n
		}
	}
	for line := range strings.Lines(read(root, "proc/meminfo")) {
		if rest, ok := strings.CutPrefix(line, "MemTotal:"); ok {
			take(number(strings.TrimSuffix(strings.TrimSpace(rest), " kB")) << 10)
		}
	}
	for line := range strings.Lines(read(root, "proc/self/limits")) {
		if rest, ok := strings.CutPrefix(line, "Max data size"); ok {
			soft, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			take(number(soft) - untouchedBytes)
		}
	}
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		_, group, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(group, ":")
		base, file := "sys/fs/cgroup", "memory.max"
		if controllers == "memory" {
			base, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		} else if controllers != "" {
			continue
		}
		for group = path.Clean("/" + group); ; group = path.Dir(group) { // limits of outer groups count, too
			take(number(read(root, path.Join(base, group, file))))
			if group == "/" {
				break
			}
		}
	}
	if least == math.MaxInt64 {
		return 0
	}
	return least
}

func read(root fs.FS, name string) string {
	b, _ := fs.ReadFile(root, name)
	return strings.TrimSpace(string(b))
}

// number returns 0 for a text like "max".
func number(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}
