package upgrades_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// script is what a user may have written for a release.
type script struct{ name, text string }

func (s script) path() string { return "/" + strings.ReplaceAll(s.name, " ", "-") }

func readScripts(t *testing.T) (scripts []script) {
	t.Helper()
	file, err := os.ReadFile("testdata/scripts.txt")
	require.NoError(t, err)
	for _, part := range strings.Split(string(file), "\n== ")[1:] {
		name, text, _ := strings.Cut(part, "\n")
		scripts = append(scripts, script{name, text})
	}
	return scripts
}

// TestScriptsAgree: what a script prints, how its commands end, and what it leaves in the tree is the same as with the last release,
// whether the commands, the server or both are today's.
func TestScriptsAgree(t *testing.T) {
	t.Parallel()
	processes.NeedProgram(t, "script")
	scripts := readScripts(t)
	today := runScripts(t, scripts, processes.Binary, processes.Binary)
	version := releases.Last(t)
	old := releases.Program(t, version)
	oracle := runScripts(t, scripts, old, old)
	accepted := releases.Accepted(releases.Script)
	needed := make([]bool, len(accepted))
	for with, results := range map[string][]string{
		"today's commands and server": today,
		"today's server":              runScripts(t, scripts, old, processes.Binary),
		"today's commands":            runScripts(t, scripts, processes.Binary, old),
	} {
		for i, script := range scripts {
			got, want := results[i], oracle[i]
			for n, d := range accepted {
				if got != want && regexp.MustCompile(d.Name).MatchString(script.name) {
					text := regexp.MustCompile(d.Text)
					needed[n] = needed[n] || text.MatchString(got+want)
					got = text.ReplaceAllString(got, "")
					want = text.ReplaceAllString(want, "")
				}
			}
			if got != want {
				t.Errorf("%q with %s:\n%s\nwith %s:\n%s", script.name, with, got, version, want)
			}
		}
	}
	for n, d := range accepted {
		if !needed[n] {
			t.Errorf("the accepted difference %q no longer exists; remove it from the list", d.Why)
		}
	}
}

// runScripts runs the scripts with one program's commands on another's server, and returns the output and the znodes of each.
func runScripts(t *testing.T, scripts []script, commands, server string) []string {
	t.Helper()
	cluster := processes.Prepare(t, processes.Loopback(t, 1), settings+"reap_interval = \"200ms\"\nextended_types = true\n")
	cluster.Program = server
	cluster.StartAll()
	defer cluster.Servers[0].Kill()
	bin := t.TempDir()
	require.NoError(t, os.Symlink(commands, filepath.Join(bin, "zabkeeper")))
	environment := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+bin,
		"ZABKEEPER_SERVERS="+cluster.Servers[0].Client)
	results := make([]string, len(scripts))
	var all sync.WaitGroup
	for i, s := range scripts {
		all.Go(func() { results[i] = s.run(t, environment) })
	}
	all.Wait()
	k := cluster.Connect(t)
	awaitReaping(t, k)
	for i, s := range scripts {
		results[i] += describeTree(t, k, s.path())
	}
	require.NoError(t, k.Close(t.Context()))
	return results
}

// tryFunction is the function with which scripts report an exit status. It does so also if the command's output is redirected.
const tryFunction = `exec 3>&1; try() { "$@" 3>&-; echo "status $?" >&3; }` + "\n"

// varying is what differs between two runs: zxids and sessions, times, and ports.
var varying = regexp.MustCompile(`0x[0-9a-f]+|\b[1-9]\d{9,}|\w{3} \w{3} +\d+ [\d:]{8} \w+ \d{4}|\d{4}-\d\d-\d\d[T ][\d:.]+Z?|127\.0\.0\.1:\d+`)

func (s script) run(t *testing.T, environment []string) string {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", "P="+s.path()+"\n"+tryFunction+s.text)
	cmd.Dir = t.TempDir()
	cmd.Env = environment
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = timeout
	out, err := cmd.Output()
	if ctx.Err() != nil {
		t.Errorf("%q does not end: %v\n%s", s.name, err, out)
	}
	var result strings.Builder
	for line := range strings.Lines(varying.ReplaceAllString(string(out), "…")) {
		fmt.Fprintf(&result, "output: %s\n", strings.TrimSuffix(line, "\n"))
	}
	return result.String()
}

// awaitReaping waits until the server has had the time to delete containers that are nested deeper than those of any script.
func awaitReaping(t *testing.T, session *client.Client) {
	t.Helper()
	ops := new(client.Ops)
	path := ""
	for range 6 {
		path += "/container"
		ops.Create(path, nil, client.CreateOptions{Mode: client.ModeContainer})
	}
	_, err := session.Multi(t.Context(), ops.Delete(path, 0))
	require.NoError(t, err)
	processes.Eventually(t, "the containers are deleted", func() bool {
		_, exists, err := session.Exists(t.Context(), "/container")
		return err == nil && !exists
	})
}

// describeTree returns a line for a znode, and for each below it.
func describeTree(t *testing.T, session *client.Client, root string) string {
	t.Helper()
	if _, exists, err := session.Exists(t.Context(), root); err == nil && !exists {
		return ""
	}
	paths, err := session.Subtree(t.Context(), root)
	require.NoError(t, err)
	var lines strings.Builder
	for _, path := range paths {
		data, _, err := session.Get(t.Context(), path)
		require.NoError(t, err)
		acl, stat, err := session.GetACL(t.Context(), path)
		require.NoError(t, err)
		var entries []string
		for _, entry := range acl {
			entries = append(entries, entry.String())
		}
		fmt.Fprintf(&lines, "tree: %s %q %s, ephemeral: %v\n", path, data, strings.Join(entries, ","), stat.EphemeralOwner != 0)
	}
	return lines.String()
}
