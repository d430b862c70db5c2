// Package emptyname finds what an unset shell variable leaves in a command line: an empty name of a cluster, or a path with an
// empty name. A command that ignores these changes another cluster or znode than was meant.
//
// Released versions accept them, so commands that write only warn, unless $ZABKEEPER_STRICT_NAMES asks for a refusal. Commands that
// only read do neither.
package emptyname

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

const strictVariable = "ZABKEEPER_STRICT_NAMES"

// Finding says which name is empty. It is "" if none is.
type Finding string

// InPath checks the path of a znode.
func InPath(path string) Finding {
	if path != "/" && (path == "" || strings.HasSuffix(path, "/") || strings.Contains(path, "//")) {
		return Finding(fmt.Sprintf("a name in the path %q is empty", path))
	}
	return ""
}

// InAddress checks an address of servers that the user has given. It may end with a path.
func InAddress(address string) Finding {
	if address == "" {
		return "the address of the servers is empty"
	}
	return InPath(address)
}

// InFlags checks the flags that name a cluster, before and after the command's name.
func InFlags(c *cobra.Command) Finding {
	for ; c != nil; c = c.Parent() {
		for _, name := range []string{"server", "cluster"} {
			if !c.Flags().Changed(name) {
				continue
			}
			value := c.Flags().Lookup(name).Value.String()
			if value == "" {
				return Finding("--" + name + " is empty")
			}
			if strings.HasSuffix(value, "/") {
				return InAddress(value)
			}
		}
	}
	return ""
}

// Refuse returns the error of a command that does not accept an empty name; nil if there is none.
func (f Finding) Refuse() error {
	if f == "" {
		return nil
	}
	return fmt.Errorf("%s; is a variable not set? Nothing was changed", f)
}

// WarnOrRefuse prints a warning about an empty name, or returns an error if the user has asked for strict names.
func (f Finding) WarnOrRefuse(warnings io.Writer) error {
	if f == "" || strict() {
		return f.Refuse()
	}
	_, _ = fmt.Fprintf(warnings, "warning: %s; is a variable not set? To refuse such commands, set %s=1\n", f, strictVariable)
	return nil
}

// strict takes an unknown value, such as "yes", for a request for protection.
func strict() bool {
	value := strings.TrimSpace(os.Getenv(strictVariable))
	on, err := strconv.ParseBool(value)
	return on || err != nil && value != ""
}
