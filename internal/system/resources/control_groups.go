package resources

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// The limits of version 2.
const (
	hardLimitFile = "memory.max"
	softLimitFile = "memory.high"
)

// countsSockets reports whether the limit in this file includes the buffers of sockets.
func countsSockets(file string) bool {
	return path.Base(file) == hardLimitFile || path.Base(file) == softLimitFile
}

// mount is a place where a hierarchy of control groups, or a part of it, is visible.
type mount struct {
	dir   string
	group string // the group that dir shows
}

// hierarchy describes a version of control groups.
type hierarchy struct {
	defaultDir string   // where nearly all systems mount it
	limitFiles []string // files with a limit in bytes
	mounts     []mount
}

// groupLimits calls onLimit for each memory limit of the process's control groups and of their ancestors. It returns false if
// the process is in a control group whose limits it cannot read.
func groupLimits(root fs.FS, onLimit func(bytes int64, file string)) (readable bool) {
	v1, v2 := hierarchies(root)
	h, group := ownGroup(root, v1, v2)
	if h == nil {
		return true
	}
	for _, m := range h.mounts {
		if m.dir != h.defaultDir && !m.containsGroup(group) {
			continue // it shows the group of another program
		}
		for _, dir := range m.dirsOf(group) {
			for _, name := range h.limitFiles {
				file := path.Join(dir, name)
				onLimit(number(read(root, file)), file)
			}
			// Version 1 names the limit of ancestor groups here, even if a container cannot see them.
			stat := path.Join(dir, "memory.stat")
			onLimit(number(field(read(root, stat), "hierarchical_memory_limit ")), stat)
			readable = readable || exists(root, path.Join(dir, "cgroup.procs"))
		}
	}
	return readable
}

// hierarchies returns both versions, with the mounts that the kernel lists and the usual ones.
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

// ownGroup returns the hierarchy that controls the process's memory, and its group there; nil if there is none. If a system has
// both versions, a controller of version 1 is not available in version 2.
func ownGroup(root fs.FS, v1, v2 *hierarchy) (h *hierarchy, group string) {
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

// containsGroup reports whether a group is at or below the mount.
func (m mount) containsGroup(group string) bool {
	return strings.HasPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
}

// dirsOf returns the directories of a group and of its ancestors, as far as the mount shows them. In a container, the
// group may have a name from outside, which the mount does not know. Then the mount itself is the container's group.
func (m mount) dirsOf(group string) (dirs []string) {
	inner := strings.TrimPrefix(group+"/", strings.TrimSuffix(m.group, "/")+"/")
	for inner = path.Clean("/" + inner); inner != "/"; inner = path.Dir(inner) {
		dirs = append(dirs, path.Join(m.dir, inner))
	}
	return append(dirs, m.dir)
}
