// Package emptyname detects the traces of an unset shell variable in a command line: an empty cluster name, or a path
// with an empty component. A command that overlooks them would write to the wrong cluster or znode.
//
// Earlier releases accept such command lines. For that reason, a command that writes prints a warning and goes on,
// unless $ZABKEEPER_STRICT_NAMES asks for a refusal. A read-only command does not warn, and does not refuse.
package emptyname

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

const strictVariable = "ZABKEEPER_STRICT_NAMES"

var clusterFlags = []string{"server", "cluster"}

// Finding is a text that says which name is empty. It is "" if no name is empty.
type Finding string

// EmptyEnvironment says that the variable for the default cluster is set, but empty.
const EmptyEnvironment Finding = "$ZABKEEPER_SERVERS is empty"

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
		for _, name := range clusterFlags {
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

// InFlagsOrEnvironment checks how a command without an address argument names its cluster.
func InFlagsOrEnvironment(c *cobra.Command) Finding {
	if empty := InFlags(c); empty != "" || NamedByFlags(c) {
		return empty
	}
	servers, set := os.LookupEnv("ZABKEEPER_SERVERS")
	switch {
	case !set:
		return ""
	case servers == "":
		return EmptyEnvironment
	}
	return InAddress(servers)
}

// NamedByFlags reports whether a flag has the name or the address of a cluster.
func NamedByFlags(c *cobra.Command) bool {
	return slices.ContainsFunc(clusterFlags, func(name string) bool {
		flag := c.Flag(name) // shares its value with the same flag before the command's name
		return flag != nil && flag.Value.String() != ""
	})
}

// Refuse returns the error for a command that does not accept an empty name, or nil if no name is empty.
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

// strict reports whether $ZABKEEPER_STRICT_NAMES is on. A value that is not a boolean, such as "yes", counts as on,
// which is the safe choice.
func strict() bool {
	value := strings.TrimSpace(os.Getenv(strictVariable))
	on, err := strconv.ParseBool(value)
	return on || err != nil && value != ""
}
