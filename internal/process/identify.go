package process

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// Kind is what a process runs, as far as its command line shows.
type Kind int

// The kinds.
const (
	Unknown         Kind = iota // the system hides the command line, or there is no such process
	Exiting                     // it has no command line any more, but may still have files and ports open
	OtherProgram                // also any command of zabkeeper that runs no server
	Server                      // a zabkeeper server with settings and data
	EphemeralServer             // 'zabkeeper serve --ephemeral'
	ZooKeeper                   // a server of Apache ZooKeeper
)

// serverCommands are the arguments with which any release runs a server.
var serverCommands = []string{"serve", "container", "start-foreground"}

// Identify returns what a process runs. Call it before sending a signal to a process ID from a
// file or a user, because the ID may be mistyped, or another program may have reused it.
func Identify(pid int) Kind {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return Unknown
	}
	args, err := p.CmdLine()
	if err != nil {
		return Unknown
	}
	if end := slices.Index(args, "--"); end > 0 {
		args = args[:end] // the rest is a command that 'lock', 'elect' or 'watch' runs
	}
	if len(args) == 0 {
		return Exiting
	}
	// Look at the executable too, because the server may have been started through a link that is named like one of
	// ZooKeeper's scripts.
	program, _ := p.Executable() // it is hidden for the processes of other users
	isZabkeeper := namesZabkeeper(args[0]) || namesZabkeeper(program)
	serves := slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(serverCommands, arg) })
	isServerClass := func(arg string) bool { return strings.HasPrefix(arg, "org.apache.zookeeper.server.") }
	switch {
	case slices.ContainsFunc(args[1:], isServerClass):
		return ZooKeeper
	// The arguments alone prove nothing: other programs have such arguments too, and so does a sudo that runs a server.
	case !isZabkeeper || !serves:
		return OtherProgram
	case slices.Contains(args, "--ephemeral"):
		return EphemeralServer
	}
	return Server
}

// namesZabkeeper reports whether a path is that of some release, such as zabkeeper-VERSION, or has this program's own name.
func namesZabkeeper(path string) bool {
	name := filepath.Base(path)
	return strings.Contains(name, "zabkeeper") || name == filepath.Base(os.Args[0])
}
