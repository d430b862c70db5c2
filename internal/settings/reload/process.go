package reload

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// serverCommands are the arguments with which any release runs a server.
var serverCommands = []string{"serve", "container", "start-foreground"}

// checkIsServer returns an error if the command line of a process shows that it would not reload. SIGHUP ends most programs, and a
// server's number is easily taken for its process ID. Where the system hides the command line, the user must be right.
func checkIsServer(pid int) error {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil {
		return nil //nolint:nilerr // if the process does not exist, the signal fails
	}
	args := strings.Split(string(line), "\x00")
	switch {
	case !slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(serverCommands, arg) }):
		return fmt.Errorf("process %d is not a zabkeeper server; give the process ID of one, or run 'systemctl reload zabkeeper'", pid)
	case slices.Contains(args, "--ephemeral"):
		return fmt.Errorf("process %d runs with --ephemeral, so it has no settings to reload", pid)
	}
	return nil
}
