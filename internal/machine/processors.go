package machine

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
)

// HasOneCoreAtMost reports whether a control group limits the process to one core or less. GOMAXPROCS does not show that.
// It looks only where control groups are usually mounted.
func HasOneCoreAtMost() bool { return hasOneCoreAtMost(os.DirFS("/")) }

func hasOneCoreAtMost(root fs.FS) bool {
	for line := range strings.Lines(read(root, "/proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		m := mount{dir: "/sys/fs/cgroup", group: "/"}
		if slices.Contains(strings.Split(controllers, ","), "cpu") {
			m.dir += "/cpu"
		} else if controllers != "" {
			continue
		}
		for _, dir := range m.dirsOf(group) {
			quota, period, isVersion2 := strings.Cut(read(root, path.Join(dir, "cpu.max")), " ")
			if !isVersion2 {
				quota = read(root, path.Join(dir, "cpu.cfs_quota_us"))
				period = read(root, path.Join(dir, "cpu.cfs_period_us"))
			}
			if number(quota) > 0 && number(quota) <= number(period) {
				return true
			}
		}
	}
	return false
}
