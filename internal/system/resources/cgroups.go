package resources

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// The files with the memory limits in cgroup v2.
const (
	hardLimitFile = "memory.max"
	softLimitFile = "memory.high"
)

// countsSockets reports whether the limit in this file includes the buffers of sockets.
func countsSockets(file string) bool {
	return path.Base(file) == hardLimitFile || path.Base(file) == softLimitFile
}

// mount is a place where a hierarchy of cgroups, or a part of it, is visible.
type mount struct {
	dir   string
	group string // the cgroup that dir shows
}

// hierarchy describes one version of cgroups, v1 or v2.
type hierarchy struct {
	defaultDir string   // where nearly all systems mount it
	limitFiles []string // files with a limit in bytes
	mounts     []mount
}

// cgroupLimits calls onLimit for each memory limit of the process's cgroup and of its ancestors. It returns false if
// the process is in a cgroup whose limits it cannot read.
func cgroupLimits(root fs.FS, onLimit func(bytes int64, file string)) (readable bool) {
	v1, v2 := hierarchies(root)
	h, group := ownCgroup(root, v1, v2)
	if h == nil {
		return true
	}
	for _, m := range h.mounts {
		if m.dir != h.defaultDir && !m.containsCgroup(group) {
			continue // this mount shows another program's cgroup
		}
		for _, dir := range m.dirsOf(group) {
			for _, name := range h.limitFiles {
				file := path.Join(dir, name)
				onLimit(number(read(root, file)), file)
			}
			// cgroup v1 reports the limit of the ancestors here, even if a container cannot see their directories.
			stat := path.Join(dir, "memory.stat")
			onLimit(number(field(read(root, stat), "hierarchical_memory_limit ")), stat)
			readable = readable || exists(root, path.Join(dir, "cgroup.procs"))
		}
	}
	return readable
}

// hierarchies returns both cgroup versions, each with the mounts that the kernel lists and with its usual mount point.
func hierarchies(root fs.FS) (v1, v2 *hierarchy) {
	v1 = &hierarchy{defaultDir: "/sys/fs/cgroup/memory", limitFiles: []string{"memory.limit_in_bytes"}}
	v2 = &hierarchy{defaultDir: "/sys/fs/cgroup", limitFiles: []string{hardLimitFile, softLimitFile}}
	for line := range strings.Lines(read(root, "/proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mountFields := strings.Fields(before) // id, parent, device, root, mount point, options
		fsFields := strings.Fields(after)     // type, source, options
		if len(mountFields) < 5 || len(fsFields) < 3 {
			continue
		}
		m := mount{group: unescape.Replace(mountFields[3]), dir: unescape.Replace(mountFields[4])}
		switch {
		case fsFields[0] == "cgroup2":
			v2.mounts = append(v2.mounts, m)
		case fsFields[0] == "cgroup" && hasMemory(fsFields[2]):
			v1.mounts = append(v1.mounts, m)
		}
	}
	for _, h := range []*hierarchy{v1, v2} {
		if !slices.ContainsFunc(h.mounts, func(m mount) bool { return m.dir == h.defaultDir }) {
			h.mounts = append(h.mounts, mount{dir: h.defaultDir, group: "/"})
		}
	}
	return v1, v2
}

// unescape undoes the escapes of mountinfo.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func hasMemory(controllers string) bool {
	return slices.Contains(strings.Split(controllers, ","), "memory")
}

// ownCgroup returns the hierarchy that controls the process's memory, or nil if there is none, and the process's cgroup
// in it. If a system has both versions, v1 wins, because a controller that is used in v1 is not available in v2.
func ownCgroup(root fs.FS, v1, v2 *hierarchy) (h *hierarchy, group string) {
	for line := range strings.Lines(read(root, "/proc/self/cgroup")) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // id, controllers, group
		switch {
		case len(fields) < 3:
		case hasMemory(fields[1]):
			return v1, fields[2]
		case fields[1] == "":
			h = v2
			group = fields[2]
		}
	}
	return h, group
}

// containsCgroup reports whether a cgroup is at or below the mount.
func (m mount) containsCgroup(group string) bool {
	return strings.HasPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
}

// dirsOf returns the directories of a cgroup and of its ancestors, as far as the mount shows them. In a container, the
// cgroup may have a path from the host, which does not exist below the mount. The mount point itself is then the
// container's cgroup.
func (m mount) dirsOf(group string) (dirs []string) {
	inner := strings.TrimPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
	for inner = path.Clean("/" + inner); inner != "/"; inner = path.Dir(inner) {
		dirs = append(dirs, path.Join(m.dir, inner))
	}
	return append(dirs, m.dir)
}
