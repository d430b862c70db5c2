package cli

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

var update = flag.Bool("update", false, "write testdata/texts.txt again")

// TestTexts runs the command lines in testdata/texts.txt, which are typical mistakes, and compares what people see. SERVER
// stands for a server, DEAD for an address without one. To add a mistake, write its line there. Then, as after any change of a
// message, run go test ./cli -run TestTexts -update, and read the difference.
func TestTexts(t *testing.T) {
	addr := embedded.Start(t)
	t.Setenv("ZABKEEPER_SERVERS", addr)
	t.Setenv("XDG_CONFIG_HOME", "/home/anna/.config")
	t.Setenv("HOME", "/home/anna")
	settings := filepath.Join(t.TempDir(), "server.toml")
	mistakes := "min_session_timeout = \"1h\"\nmax_session_timeout = \"1s\"\ntick_tme = \"2s\"\n"
	require.NoError(t, os.WriteFile(settings, []byte(mistakes), 0o600))
	run("create /config x\ncreate /parent\ncreate /parent/child\n", "cli")
	hold(t, addr, "/taken")

	const file = "testdata/texts.txt"
	text := readFile(t, file)
	placeholders := strings.NewReplacer("SERVER", addr, "DEAD", "127.0.0.1:9", "server.toml", settings)
	var b strings.Builder
	title, _, _ := strings.Cut(text, "\n")
	b.WriteString(title + "\n")
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(line, "$ zabkeeper "); ok {
			status, stdout, stderr := run("", strings.Fields(placeholders.Replace(command))...)
			fmt.Fprintf(&b, "\n%s%s%s", line, stdout, stderr)
			if status != 0 {
				fmt.Fprintf(&b, "[exit status %d]\n", status)
			}
		}
	}
	got := strings.NewReplacer(addr, "SERVER", settings, "server.toml").Replace(b.String())
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
		return
	}
	want := strings.Split(text, "\n")
	for i, line := range strings.Split(got, "\n") {
		if i >= len(want) || line != want[i] {
			t.Fatalf("%s:%d has changed:\n%s\nRun go test ./cli -run TestTexts -update, and read the difference.",
				file, i+1, line)
		}
	}
}

// hold makes another client hold the lock at path.
func hold(t *testing.T, addr, path string) {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{addr}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(t.Context()) })
	for _, p := range []string{path, path + "/x__lock__0000000000"} {
		_, err := c.Create(t.Context(), p, nil, client.CreateOptions{})
		require.NoError(t, err)
	}
}
