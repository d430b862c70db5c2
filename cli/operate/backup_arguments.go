package operate

import (
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/migration/backup"
)

// argument is what a command about backups expects at one position of its command line. A missing or misplaced argument
// must not be taken for the name of another cluster or folder.
type argument uint8

const (
	folderArgument    argument = iota // of backups
	backupArgument                    // or a folder of backups, or a data directory
	directoryArgument                 // for the output
	serversArgument                   // may be omitted
)

func (a argument) String() string {
	return [...]string{"a folder", "a backup", "a directory", "a server"}[a]
}

// argumentsCheck returns a check of a command's arguments.
func argumentsCheck(want ...argument) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		for i, kind := range want {
			if i >= len(args) {
				if kind == serversArgument {
					return nil
				}
				return fmt.Errorf("name %s: %s", kind, c.UseLine())
			}
			switch given := args[i]; {
			case given == "":
				return fmt.Errorf("an argument is empty; name %s", kind)
			case kind == serversArgument && !cluster.NamesServer(given) && namesFolder(given):
				return fmt.Errorf("%s is a folder, not a server: %s", given, c.UseLine())
			case kind == folderArgument && backup.IsState(given):
				return fmt.Errorf("%s is a backup or the data directory of a server; name a folder for backups: %s", given, c.UseLine())
			case kind != serversArgument && cluster.NamesServer(given):
				return fmt.Errorf("%s is a server; name %s first: %s (write ./%s if a folder has that name)", given, kind, c.UseLine(), given)
			}
		}
		if len(args) > len(want) {
			return fmt.Errorf("%s is one argument too many: %s", args[len(want)], c.UseLine())
		}
		return nil
	}
}

func namesFolder(arg string) bool { return cluster.IsPath(arg) || backup.IsName(filepath.Base(arg)) }
