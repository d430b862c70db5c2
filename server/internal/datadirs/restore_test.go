package datadirs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func createFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("1"), 0o600))
	}
}

// A name that a restore does not know would count as another program's, and end up in the new cluster's directory.
func TestRestoreKnowsEveryNameOfTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/internals/format.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Data directory")
	section, _, _ = strings.Cut(section, "\n## ")
	rows := regexp.MustCompile("(?m)^\\| `([^`/]+)").FindAllStringSubmatch(section, -1)
	require.Greater(t, len(rows), 15)
	for _, row := range rows {
		require.NotEqual(t, foreign, kindOf(row[1]), row[1])
	}
}

func TestWhatCountsAsData(t *testing.T) {
	for files, isData := range map[string]bool{
		"zoo.cfg.dynamic .bashrc zookeeper.out backups/one": false,
		"myid lock saved-1/identity":                        false,
		"restoring/lock format mapped-logins":               false,
		"mapped-logins":                                     true,
		"restoring/lock starts/1.a":                         true,
		"restoring/lock joined.nodes":                       true,
		"version-2/snapshot.0":                              true,
		"log/log.0000000000000000":                          true,
	} {
		data := t.TempDir()
		createFiles(t, data, strings.Fields(files)...)
		err := CheckHasNoServerData(Settings{Data: data})
		require.Equal(t, isData, err != nil, "%s: %v", files, err)
	}
}

// The manual has the operator create the mark, which would otherwise stop a working server at its next restart.
func TestRefusalNamesTheMark(t *testing.T) {
	data := t.TempDir()
	createFiles(t, data, "starts/1.a")
	require.NotContains(t, CheckHasNoServerData(Settings{Data: data}).Error(), "delete")
	createFiles(t, data, "restoring/lock")
	require.ErrorContains(t, CheckHasNoServerData(Settings{Data: data}), "delete the folder "+filepath.Join(data, "restoring"))
}

func TestForeignFiles(t *testing.T) {
	data := t.TempDir()
	createFiles(t, data, "myid", "saved-1/meta", "snap/lost+found/1", "txlog/lock", "log/syslog", "dpkg/status")
	require.Equal(t, []string{"dpkg", "log"}, ForeignFiles(Settings{Data: data, LogDir: filepath.Join(data, "txlog")}))
}
