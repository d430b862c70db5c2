package clients

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const zkCli = "/usr/share/zookeeper/bin/zkCli.sh"

// silent drops what go-zookeeper logs.
var silent = log.New(io.Discard, "", 0)

// command returns a command that is killed after two minutes.
func command(t *testing.T, name string, args ...string) *exec.Cmd {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, name, args...)
}

// mustFinish runs a program that prints "finished" if everything was as it should be.
func mustFinish(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "finished\n") {
		t.Errorf("%s: %v\n%s", strings.Join(cmd.Args, " "), err, out)
	}
}

// serve runs a program like mustFinish, and carries out the requests that it prints: a verb and an
// argument. The program waits for a line after each. serve returns the lines that begin with ROW.
func serve(t *testing.T, cmd *exec.Cmd, requests map[string]func(argument string)) (rows []string) {
	t.Helper()
	cmd.Stderr = os.Stderr
	in, out := processes.Pipes(t, cmd)
	last := ""
	for lines := bufio.NewScanner(out); lines.Scan(); {
		last = lines.Text()
		verb, argument, _ := strings.Cut(last, " ")
		if request := requests[verb]; request != nil {
			request(argument)
			_, _ = fmt.Fprintln(in, "done")
		} else if verb == "ROW" {
			rows = append(rows, argument)
		} else {
			t.Log(last)
		}
	}
	if err := cmd.Wait(); err != nil || last != "finished" {
		t.Fatalf("%s: %v; the last line was %q", strings.Join(cmd.Args, " "), err, last)
	}
	return rows
}

// typeInto types commands into ZooKeeper's shell and returns its output.
func typeInto(t *testing.T, shell *exec.Cmd, commands ...string) string {
	t.Helper()
	shell.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\nquit\n")
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Errorf("%s: %v\n%s", strings.Join(shell.Args, " "), err, out)
	}
	return string(out)
}

// zkCliAs types commands into ZooKeeper's shell, which logs in with a JAAS module.
func zkCliAs(t *testing.T, c *processes.Cluster, module, javaFlags string, commands ...string) string {
	t.Helper()
	jaas := filepath.Join(t.TempDir(), "client.conf")
	require.NoError(t, os.WriteFile(jaas, []byte("Client {\n "+module+";\n};\n"), 0o600))
	cmd := command(t, zkCli, "-server", strings.Join(c.Addresses(), ","))
	cmd.Env = append(os.Environ(), "CLIENT_JVMFLAGS=-Djava.security.auth.login.config="+jaas+" "+javaFlags)
	return typeInto(t, cmd, commands...)
}

// wantAll checks that an output contains all of these texts.
func wantAll(t *testing.T, output string, want ...string) {
	t.Helper()
	missing := slices.DeleteFunc(want, func(s string) bool { return strings.Contains(output, s) })
	if len(missing) > 0 {
		t.Errorf("the output lacks %q:\n%s", missing, output)
	}
}

// java returns the arguments of java for a class that compile has compiled, or that a library has.
func java(classPath string, args ...string) []string {
	options := []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"}
	return append(options, args...)
}

// compile compiles a Java program and returns its class path.
func compile(t *testing.T, source string) (classPath string) {
	t.Helper()
	return processes.Compile(t, processes.NeedJavaClients(t), source)
}
