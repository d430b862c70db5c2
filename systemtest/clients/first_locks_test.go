package clients

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// saveProgram saves the program that a page shows, with the address of the test's server.
func saveProgram(t *testing.T, page, name, address string) (file string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/develop/" + page)
	require.NoError(t, err)
	_, code, _ := strings.Cut(string(text), `title="`+name+`"`)
	code, _, _ = strings.Cut(code, "```")
	require.Contains(t, code, "localhost:2181")
	file = filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(code, "localhost:2181", address)), 0o600))
	return file
}

// TestFirstLocksTakeTurns queues the manual's three programs behind a holder, and restarts their server while they wait. Each must
// then do its work, but only when those before it have left.
func TestFirstLocksTakeTurns(t *testing.T) {
	t.Parallel()
	const path = "/locks/report"
	python := processes.NeedPython(t, "kazoo")
	c := processes.NewWith(t, 1, "min_session_timeout = '40s'\n") // so that the queue survives a slow restart
	address := c.Addresses()[0]
	classPath := compile(t, saveProgram(t, "first-lock-java.md", "Report.java", address))
	inGo := filepath.Join(t.TempDir(), "report")
	processes.Prepared(t, "go", "build", "-o", inGo, "../../examples/lock")

	k := c.Connect(t)
	held, err := recipes.NewLock(k, path, recipes.LockOptions{}).Acquire(t.Context())
	require.NoError(t, err)
	queue := func() []string {
		names, err := k.Children(t.Context(), path)
		assert.NoError(t, err)
		return names
	}
	var programs sync.WaitGroup
	t.Cleanup(programs.Wait)
	for _, cmd := range []*exec.Cmd{
		command(t, "java", java(classPath, "Report")...),
		command(t, python, "-u", saveProgram(t, "first-lock-python.md", "report.py", address)),
		command(t, inGo),
	} {
		ahead := queue()
		cmd.Env = append(os.Environ(), "ZABKEEPER_SERVERS="+address)
		cmd.Stderr = t.Output()
		_, out := processes.Pipes(t, cmd)
		programs.Go(func() {
			line, _ := bufio.NewReader(out).ReadString('\n')
			assert.Contains(t, line, "writing", cmd.Path)
			for _, name := range queue() {
				assert.NotContains(t, ahead, name, "%s has not waited for its turn", cmd.Path)
			}
			_, _ = io.Copy(io.Discard, out)
			assert.NoError(t, cmd.Wait(), cmd.Path)
		})
		processes.Eventually(t, cmd.Path+" has queued", func() bool { return len(queue()) > len(ahead) })
	}
	c.Restart(c.Servers[0])
	c.AwaitServing(c.Servers[0])
	require.NoError(t, held.Release(t.Context()))
	programs.Wait()
}
