package migrate

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
)

// askForTarget refuses the export of a subtree for which the command has no path. It repeats the command for both
// meanings. The file is empty for standard input, and servers is "" unless an argument names them.
func askForTarget(c *cobra.Command, file []string, servers, origin string) error {
	words := []string{"zabkeeper", "import"}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch value := f.Value.String(); {
		case !f.Changed && value == f.DefValue: // a flag before the command's name changes only the value
		case f.Name == "auth":
			words = append(words, "--auth", "LOGIN") // the password must stay out of logs
		case value == "true" && f.NoOptDefVal == value:
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+usershell.Quote(value))
		}
	})
	if servers != "" { // an address that ends with a slash is refused
		words = append(words, "--server="+usershell.Quote(servers))
	}
	for _, name := range file {
		words = append(words, usershell.Quote(name))
	}
	command := strings.Join(words, " ")
	return fmt.Errorf("this is an export of %s, and the command has no path for it; to put it there again, run: %s %s; "+
		"to put its nodes at the root, run: %[2]s /", origin, command, usershell.Quote(origin))
}
