package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const unsetHint = "is a variable not set?"

// runUnset runs a line in which $X is a variable that is not set.
func runUnset(input, line string) (status int, stderr string) {
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.ReplaceAll(args[i], "$X", "")
	}
	status, _, stderr = run(input, args...)
	return status, stderr
}

func TestWritesWithEmptyNames(t *testing.T) {
	const export = `{"path":"/","text":"new"}`
	for line, input := range map[string]string{
		"deleteall /a/$X":                 "",
		"deleteall /$X/a":                 "",
		"set /a/$X new":                   "",
		"set /a new --server $X":          "",
		"set /a new --server ADDRESS/$X":  "",
		"-c $X set /a new":                "",
		"cli $X set /a new":               "",
		"cli --server $X":                 "set /a new\nset /a newer\n",
		"cli":                             "append /a/ new\n",
		"cli ADDRESS":                     "connect ''\nset /a new\n",
		"import --replace ADDRESS/$X":     `{"path":"/a","text":"new"}`,
		"import --replace $X":             `{"path":"/a","text":"new"}`,
		"import --replace /a/$X":          export,
		"--server $X import --replace /a": export,
	} {
		t.Run(line, func(t *testing.T) {
			server, address := newServer(t)
			t.Setenv("ZABKEEPER_SERVERS", address)
			line := strings.ReplaceAll(line, "ADDRESS", address)
			run("", "create", "/a", "old")

			t.Setenv("ZABKEEPER_STRICT_NAMES", "1")
			status, stderr := runUnset(input, line)
			require.NotZero(t, status)
			require.Contains(t, stderr, unsetHint)
			data, _ := server.Data("/a")
			require.Equal(t, "old", data)

			t.Setenv("ZABKEEPER_STRICT_NAMES", "0")
			status, stderr = runUnset(input, line)
			require.Zero(t, status, stderr)
			require.Equal(t, 1, strings.Count(stderr, unsetHint), stderr)
			data, _ = server.Data("/a")
			require.NotEqual(t, "old", data)
		})
	}
}

func TestStrictNames(t *testing.T) {
	_, address := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", address)
	t.Setenv("ZABKEEPER_STRICT_NAMES", "1")
	for _, line := range []string{"create /a $X", "create -s /a/", "set / root", "ls /a/", "get /a --server $X", "cli $X ls /"} {
		status, stderr := runUnset("", line)
		require.Zero(t, status, line)
		require.Empty(t, stderr, line)
	}
	for _, line := range []string{"lock $X true", "elect --server $X /l true", "node remove 2 -c $X", "node invite --server $X"} {
		status, stderr := runUnset("", line)
		require.NotZero(t, status, line)
		require.Contains(t, stderr, unsetHint, line)
	}
	for _, line := range []string{"mv /a/$X /b", "cp -r /$X/a /b", "cp /a /$X/b", "create -p /$X/b"} { // never valid
		status, _ := runUnset("", line)
		require.NotZero(t, status, line)
	}
}

func TestEmptyNameInTheEnvironment(t *testing.T) {
	_, address := newServer(t)
	t.Setenv("ZABKEEPER_STRICT_NAMES", "1")
	for servers, line := range map[string]string{"": "import", address + "/": "set / x"} {
		t.Setenv("ZABKEEPER_SERVERS", servers)
		_, stderr := runUnset("", line)
		require.Contains(t, stderr, unsetHint)
		for _, named := range []string{"--server " + address + " set / x", "cli " + address + " set / x"} {
			status, stderr := runUnset("", named)
			require.Zero(t, status, stderr)
		}
	}
}

func TestRestoreNeverReplacesTheDefaultClusterForAnEmptyName(t *testing.T) {
	_, address := newServer(t)
	t.Chdir(t.TempDir())
	refuses := func(line string) bool {
		_, stderr := runUnset("", line)
		return strings.Contains(stderr, "Nothing was changed")
	}
	t.Setenv("ZABKEEPER_SERVERS", address)
	require.True(t, refuses("backup restore --replace --server $X backups"))
	require.True(t, refuses("-c $X backup restore --replace backups"))
	require.False(t, refuses("backup restore --server $X backups"))
	require.False(t, refuses("backup restore --replace backups"))
	t.Setenv("ZABKEEPER_SERVERS", "")
	require.True(t, refuses("backup restore --replace backups"))
	require.False(t, refuses("backup restore --replace --server $X backups "+address))
}

func TestCreateWithTheNameOfACluster(t *testing.T) {
	_, address := newServer(t)
	t.Setenv("ZABKEEPER_SERVERS", address)
	home := t.TempDir()
	t.Setenv("XDG_CONFIG_HOME", home)
	require.NoError(t, os.Mkdir(filepath.Join(home, "zabkeeper"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(home, "zabkeeper", "clusters.toml"), []byte("staging.servers = '"+address+"'"), 0o600))
	for line, want := range map[string]int{
		"create /a -c staging":          2,
		"create -pc staging /a":         2,
		"cli create /a -c staging":      2,
		"create -c /b staging":          0,
		"create /c --container staging": 0,
		"create /d -c other":            0,
		"-c staging create /e":          0,
	} {
		status, stderr := runUnset("", line)
		require.Equal(t, want, status, "%s: %s", line, stderr)
	}
}
