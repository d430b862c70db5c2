// Package released checks that each later version offers what a released version offered: commands with
// their flags, settings, lines of a zoo.cfg, commands of the shell, HTTP routes, four-letter words and metrics.
// Remove an entry from the lists only with a step in the changelog. Add one only for what a program does not print,
// such as a route or a hidden flag, because systemtest/upgrades asks the last release for the rest.
package released_test

import (
	"bufio"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) { processes.Main(m) }

func lines(t *testing.T, file string) (all []string) {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", file))
	require.NoError(t, err)
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		all = append(all, s.Text())
	}
	if len(all) == 0 {
		t.Fatalf("%s is empty", file)
	}
	return all
}

// TestCommands gives each command all flags that a released version had, and asks for help, so that
// they are parsed and nothing runs.
func TestCommands(t *testing.T) {
	t.Parallel()
	for _, line := range lines(t, "commands.txt") {
		_, err := processes.Run(append(strings.Fields(line), "--help")...)
		assert.NoError(t, err)
	}
}

func TestSettings(t *testing.T) {
	t.Parallel()
	_, err := processes.Run("config", "check", "--config", filepath.Join("testdata", "settings.toml"))
	assert.NoError(t, err)
}

func TestShell(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"38abd04", "d9e6512", "6d1952b"} {
		c := processes.NewWith(t, 1, "extended_types = true\n")
		c.StartAll()
		script := strings.Join(lines(t, "shell-"+version+".txt"), "\n")
		if out, err := processes.Command(script, processes.Binary, "cli", "--strict", c.Servers[0].Client); err != nil {
			t.Errorf("the shell's commands of version %s: %v\n%s", version, err, out)
		}
	}
}

// TestNetwork asks a server and a router for all routes, four-letter words and metrics.
func TestNetwork(t *testing.T) {
	t.Parallel()
	ports := map[string]string{}
	for i, port := range processes.FreePorts(t, 4) {
		ports[[]string{"http", "admin", "balance", "clients"}[i]] = fmt.Sprintf("127.0.0.1:%d", port)
	}
	c := processes.NewWith(t, 1, fmt.Sprintf("http_address = %q\nfour_letter_words = [\"*\"]\n[admin]\naddress = %q\nwrite = true\n",
		ports["http"], ports["admin"]))
	server := c.Servers[0]
	c.StartAll()
	router, err := process.Start(exec.Command(processes.Binary, "balance", "--server", server.Client,
		"--listen", ports["clients"], "--status", ports["balance"]), filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(router.Kill)

	get := func(url string) (status int, body string) {
		answer, err := http.Get(url)
		if err != nil {
			return 0, err.Error()
		}
		defer answer.Body.Close()
		var text strings.Builder
		_, _ = bufio.NewReader(answer.Body).WriteTo(&text)
		return answer.StatusCode, text.String()
	}
	processes.Eventually(t, "the router answers", func() bool {
		status, _ := get("http://" + ports["balance"] + "/health")
		return status == http.StatusOK
	})
	for _, line := range lines(t, "routes.txt") {
		where, route, _ := strings.Cut(line, " ")
		if status, body := get("http://" + ports[where] + route); status == 0 || status == http.StatusNotFound {
			t.Errorf("%s: %d %.200s", line, status, body)
		}
	}
	for _, word := range strings.Fields("conf cons crst dirs dump envi gtmk isro mntr roll ruok self srst srvr stat wchc wchp wchs") {
		if server.Word(word) == "" {
			t.Errorf("no answer to %s", word)
		}
	}
	_, metrics := get("http://" + ports["http"] + "/metrics")
	for file, text := range map[string]string{"metrics.txt": "\n" + metrics, "mntr.txt": "\n" + server.Word("mntr")} {
		for _, name := range lines(t, file) {
			if !strings.Contains(text, "\n"+name+" ") && !strings.Contains(text, "\n"+name+"{") && !strings.Contains(text, "\n"+name+"\t") {
				t.Errorf("%s: %s is missing", file, name)
			}
		}
	}
}
