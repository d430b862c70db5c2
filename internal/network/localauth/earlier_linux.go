package localauth

import (
	"debug/buildinfo"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// program is the main package of all versions of zabkeeper.
const program = "github.com/zabkeeper/zabkeeper"

// The subcommands of releases before 0.4.0 that manage a cluster, and the subcommands that may forward other programs'
// requests.
var (
	managing   = []string{"backup", "cli", "fault", "follow", "import", "lead", "migrate", "node"}
	forwarding = []string{"balance", "container", "serve"}
)

// EarlierCommand reports whether the TCP socket with this inode belongs to a zabkeeper command that manages a cluster.
// Such commands from releases before 0.4.0 cannot call For, but they never forward another program's requests.
//
// The kernel shows a process's sockets only to root and to the process's own user, so the result is false if this
// process may not see them. The call can take milliseconds.
func EarlierCommand(inode uint64) bool {
	processes, _ := os.ReadDir("/proc") // without it, no process is found
	for _, p := range processes {
		dir := filepath.Join("/proc", p.Name())
		file, err := os.Readlink(filepath.Join(dir, "exe"))
		if err != nil || !strings.Contains(filepath.Base(file), "zabkeeper") {
			continue
		}
		if runsManagingCommand(dir) && hasSocket(dir, inode) {
			built, err := buildinfo.ReadFile(filepath.Join(dir, "exe"))
			return err == nil && built.Path == program
		}
	}
	return false
}

func runsManagingCommand(dir string) bool {
	line, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // empty if the process has ended
	args := strings.Split(string(line), "\x00")
	if strings.HasSuffix(args[0], ".sh") { // a link for one of ZooKeeper's scripts
		return false
	}
	hasAny := func(commands []string) bool {
		return slices.ContainsFunc(args[1:], func(arg string) bool { return slices.Contains(commands, arg) })
	}
	return hasAny(managing) && !hasAny(forwarding)
}

func hasSocket(dir string, inode uint64) bool {
	socket := "socket:[" + strconv.FormatUint(inode, 10) + "]"
	descriptors, _ := os.ReadDir(filepath.Join(dir, "fd")) // empty if the process has ended
	return slices.ContainsFunc(descriptors, func(d os.DirEntry) bool {
		target, _ := os.Readlink(filepath.Join(dir, "fd", d.Name())) // empty if it was closed
		return target == socket
	})
}
