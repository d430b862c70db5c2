package shell

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// habits has the answers to commands that people know from other tools, and that have no counterpart in the shell.
var habits = map[string]string{
	"undelete": "bring a deleted znode back with 'zabkeeper undo PATH'",
	"snapshot": "make a backup with 'zabkeeper backup create', or restore one with 'zabkeeper backup restore'",
	"member":   "list the servers with 'zabkeeper node list'; 'zabkeeper help node' shows how to change them",
	"health":   "check the cluster with 'zabkeeper status', or one server with 'zabkeeper status --local'",
}

// Habit returns the end of the error about a command that only other tools have, or "".
func Habit(name string) string {
	if advice := habits[strings.ToLower(name)]; advice != "" {
		return "; " + advice
	}
	return ""
}

// flagHabit returns the end of the error about a flag that only other tools have, or "".
func (c *command) flagHabit(err error) string {
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if ok && c.name == "get" && slices.Contains([]string{"R", "r", "recursive", "recurse", "prefix"}, unknown.GetSpecifiedName()) {
		return "; print the data of a whole subtree with 'ls -R --values PATH'"
	}
	return ""
}
