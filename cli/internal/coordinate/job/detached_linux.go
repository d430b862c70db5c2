package job

import (
	"fmt"
	"os"
	"slices"
	"strconv"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Working is Running without the processes that have detached: those that have called setsid, and closed the files that
// the command has inherited. Call it only after the command has ended.
func (j *Job) Working() bool {
	if running := j.Running(); !running || !j.adopts || !j.o.WithDaemons {
		return running
	}
	// A list of all processes can miss one that forks and exits in the meantime. Its child is then a new orphan.
	before := childPIDs()
	return len(j.attached()) > 0 || !slices.Equal(before, childPIDs())
}

func childPIDs() (pids []int) {
	for _, child := range children() {
		pids = append(pids, child.PID)
	}
	slices.Sort(pids)
	return pids
}

// attached returns the processes of the job that have not detached.
func (j *Job) attached() (stats []procfs.ProcStat) {
	pids, _ := j.processes(true)
	inherited := inheritedFiles()
	for _, pid := range pids {
		stat, err := statOf(pid)
		if err == nil && (j.isInSession(&stat) || sharesAny(pid, inherited)) {
			stats = append(stats, stat)
		}
	}
	return stats
}

// isInSession reports whether a process is in the session in which the command has started, or in one that the command
// itself has created.
func (j *Job) isInSession(stat *procfs.ProcStat) bool {
	return stat.Session == j.session || stat.Session == j.command.Pid
}

// openFile is a file descriptor, and the name that /proc gives its file.
type openFile struct {
	fd   int
	name string
}

// openFiles returns none if the process hides them, as another user's does. The agents of gpg and ssh hide theirs even
// from their own user.
func openFiles(pid int) (files []openFile) {
	dir := fmt.Sprintf("/proc/%d/fd/", pid)
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		fd, _ := strconv.Atoi(entry.Name()) // all names are numbers
		if name, err := os.Readlink(dir + entry.Name()); err == nil {
			files = append(files, openFile{fd, name})
		}
	}
	return files
}

// inheritedFiles returns the files that this process passes on to its children.
func inheritedFiles() []openFile {
	return slices.DeleteFunc(openFiles(os.Getpid()), func(f openFile) bool {
		flags, err := unix.FcntlInt(uintptr(f.fd), unix.F_GETFD, 0)
		return err != nil || flags&unix.FD_CLOEXEC != 0
	})
}

// sharesAny reports whether a process still has one of this process's files, under any descriptor.
func sharesAny(pid int, own []openFile) bool {
	for _, theirs := range openFiles(pid) {
		if slices.ContainsFunc(own, func(f openFile) bool { return isShared(f, pid, theirs) }) {
			return true
		}
	}
	return false
}

// isShared tells an inherited file from one that the process has opened itself under the same name.
func isShared(own openFile, pid int, theirs openFile) bool {
	if own.name != theirs.name {
		return false
	}
	const kcmpFile = 0 // KCMP_FILE
	order, _, errno := unix.Syscall6(unix.SYS_KCMP, uintptr(os.Getpid()), uintptr(pid), kcmpFile, uintptr(own.fd), uintptr(theirs.fd), 0)
	if errno != 0 { // containers often forbid the call; every daemon opens the null device
		return own.name != os.DevNull
	}
	return order == 0
}
