package serve

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/server"
)

// warnOfUnreadVariables warns of each variable that is named like a flag, but that the server does
// not read. It matches whole names, so it passes over those that
// Kubernetes sets for a Service, such as ZABKEEPER_ADMIN_PORT. It shows no value.
func warnOfUnreadVariables(warnings io.Writer, flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		name, value := server.IgnoredEnvVarForFlag(f.Name)
		if value == "" || f.Name == "help" || isPassedOn(value, f) {
			return
		}
		_, _ = fmt.Fprintf(warnings, "warning: the server does not read $%s; use the flag --%s instead\n", name, f.Name)
	})
}

// isPassedOn reports whether a flag was given this value, as in --nodes "$ZABKEEPER_NODES".
func isPassedOn(value string, f *pflag.Flag) bool {
	given := f.Value.String()
	if list, isList := f.Value.(pflag.SliceValue); isList {
		given = strings.Join(list.GetSlice(), ",")
	}
	return f.Changed && given == value
}
