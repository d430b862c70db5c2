package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
)

// TestBackupArguments checks that an argument in the wrong place is refused before the command does anything.
func TestBackupArguments(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("data/snap", 0o700))
	require.NoError(t, os.WriteFile("data/empty", nil, 0o600))
	for line, want := range map[string]string{
		"create data/empty":                        "empty is a file; name a folder",
		"create":                                   "name a folder",
		"create 10.0.0.1:2181":                     "10.0.0.1:2181 is a server; name a folder first",
		"create localhost":                         "localhost is a server; name a folder first",
		"create [::1]:2181,[::1]:2182 backups":     "is a server; name a folder first",
		"create zk1:2181/app /backups":             "is a server; name a folder first",
		"create zk1 /backups":                      "/backups is a folder, not a server",
		"create backups s3://bucket/backups":       "is a folder, not a server",
		"create data":                              "data is a backup or the data directory of a server",
		"create backups localhost:2181 more":       "more is one argument too many",
		"create --data data backups localhost":     "--data and localhost name two sources",
		"create --data data --keep -1 backups":     "--every and --keep cannot be negative",
		"create --data data --every -1s backups":   "--every and --keep cannot be negative",
		"create gs://bucket/backups":               "AWS_ENDPOINT_URL=https://storage.googleapis.com",
		"create --data data s3:/bucket":            "write s3://BUCKET/PREFIX",
		"create --data data s3:bucket/backups":     "write s3://BUCKET/PREFIX",
		"create --data data root@host:/backups":    "cannot store backups at",
		"create --continuous S3://bucket":          "write s3://BUCKET/PREFIX",
		"create file:///backups":                   "name the folder by its path",
		"list localhost:2181":                      "is a server; name a folder first",
		"verify localhost:2181":                    "is a server; name a backup first",
		"restore localhost:2181 backups":           "is a server; name a backup first",
		"restore zk1 2026-01-31T04-00-00Z":         "is a folder, not a server",
		"restore --at yesterday backups localhost": `"yesterday" is not a time`,
		"restore --replace --path= backups":        "--path is empty",
		"restore --path app backups":               "is not the path of a znode",
		"restore --at 0x0 backups localhost":       `"0x0" is not the zxid`,
		"restore --path /app --at= backups":        "--at is empty",
		"restore --path /app --sessions backups":   "cannot be combined with --path",
		"restore --salvage --sessions data":        "cannot be combined with --at or --sessions",
		"list --max-age 0 backups":                 "--max-age must be positive",
		"zookeeper backups":                        "name a directory",
	} {
		code, _, errors := run("", append([]string{"backup"}, strings.Fields(line)...)...)
		if code != console.StatusUsage || !strings.Contains(errors, want) {
			t.Errorf("backup %s: status %d, %s; want %q", line, code, errors, want)
		}
	}
	if left, err := filepath.Glob("*"); err != nil || len(left) != 1 {
		t.Errorf("the commands have left %v, %v", left, err)
	}
}
