package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
)

// argument is the kind of argument that a backup command expects at one position of its command line. The kinds are
// checked so that a missing or misplaced argument is not taken for the name of another cluster or folder.
type argument uint8

const (
	folderArgument    argument = iota // a folder of backups
	backupArgument                    // a backup, a folder of backups, or a data directory
	directoryArgument                 // a directory for the output
	serversArgument                   // the address of servers, which may be omitted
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
			case kind == folderArgument && isFile(given):
				return fmt.Errorf("%s is a file; name a folder for backups: %s", given, c.UseLine())
			case kind == folderArgument && isClosed(given):
				return fmt.Errorf("this user may not open %s; name another folder for backups, or change its permissions", given)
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

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// isClosed reports whether the user may not look into a folder. backup.IsState takes such a folder for one in use.
func isClosed(path string) bool {
	_, err := os.Stat(path + "/.")
	return errors.Is(err, fs.ErrPermission) && !strings.HasPrefix(path, "s3://")
}

func namesFolder(arg string) bool { return cluster.IsPath(arg) || backup.IsName(filepath.Base(arg)) }

// urlStart matches the start of a URL. It also matches a URL with only one slash, and the notations s3:BUCKET and
// USER@HOST:/PATH of other tools. It does not match a Windows drive letter.
var urlStart = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9+.@-]+:/|s3:)`)

// checkDestination refuses a URL that would be taken for the name of a local folder. Commands that only read backups
// skip this check, because a local folder with such a name may have backups.
func checkDestination(_ *cobra.Command, args []string) error {
	folder := args[0]
	start := urlStart.FindString(folder)
	if start == "" || strings.HasPrefix(folder, "s3://") {
		return nil
	}
	way := "for an S3-compatible store, write s3://BUCKET/PREFIX, and set AWS_ENDPOINT_URL unless it is Amazon's"
	switch strings.ToLower(start) {
	case "gs:/":
		way = "for Google's store, write s3://BUCKET/PREFIX, set AWS_ENDPOINT_URL=https://storage.googleapis.com, and use an HMAC key"
	case "file:/":
		way = "name the folder by its path"
	}
	return fmt.Errorf("cannot store backups at %s: %s (write ./%[1]s if a local folder has that name)", folder, way)
}
