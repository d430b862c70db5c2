package recipes_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// wrappedScripts run a command below $WRAP. Each prints the same if $WRAP is env, which only executes the command.
var wrappedScripts = map[string]string{
	// The reader begins when the wrapper has ended, with the whole output still in the pipe.
	"late reader":     `{ $WRAP head -c 60000 /dev/zero; : >ended; } | { until [ -e ended ]; do sleep 0.05; done; wc -c; }`,
	"slow reader":     `$WRAP head -c 150000 /dev/zero | { sleep 2; wc -c; }`,
	"reader ends":     `$WRAP seq 1000000 | head -1; echo "${PIPESTATUS[0]}"`,
	"order":           `$WRAP sh -c 'for i in 1 2 3 4 5 6 7 8; do echo out $i; echo error $i >&2; done' >log 2>&1; grep -v ^zabkeeper: log`,
	"descriptors":     `echo in >in; $WRAP sh -c 'ls /proc/$$/fd; readlink /proc/$$/fd/[0-37] | xargs -n1 basename' <in >out 2>err 3<in 7>seven; cat out`,
	"unread input":    `seq 3 >in; { $WRAP sh -c 'read -r line'; cat; } <in`,
	"background":      `mkfifo go; { $WRAP sh -c '(read -r _ <go; echo still here) &'; echo >go; } | cat`,
	"nohup":           `trap '' HUP; $WRAP sh -c 'kill -HUP $PPID $$; sleep 0.2; echo survived'; echo $?`,
	"ignored signals": `trap '' HUP INT TSTP TTIN TTOU; $WRAP grep SigIgn /proc/self/status`,
	"default signals": `$WRAP grep -E 'Sig(Ign|Blk)' /proc/self/status`,
	"limits":          `ulimit -Sn 200; umask 027; $WRAP sh -c 'ulimit -n; umask'`,
	"exit status":     `$WRAP sh -c 'exit 7'; echo $?; $WRAP sh -c 'kill -TERM $$'; echo $?; $WRAP ./missing; echo $?`,
	"plain script":    `echo 'echo plain "$1"' >script; chmod +x script; PATH=.:$PATH; $WRAP script argument`,
}

// TestLockIsTransparent: a command cannot tell that it runs below lock or elect.
func TestLockIsTransparent(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	for name, script := range wrappedScripts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := runWrapped(t, "env", script)
			if want == "" {
				t.Fatal("the script prints nothing")
			}
			for _, verb := range []string{"lock", "elect"} {
				wrap := fmt.Sprintf("%s %s --server %s /%s --", processes.Binary, verb, c.Addresses()[0], strings.ReplaceAll(name, " ", "-"))
				if name == "background" {
					wrap = strings.Replace(wrap, "--server", "--leave-running --server", 1)
				}
				if got := runWrapped(t, wrap, script); got != want {
					t.Errorf("below %s, the script prints\n%s\ninstead of\n%s", verb, got, want)
				}
			}
		})
	}
}

func runWrapped(t *testing.T, wrap, script string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "WRAP="+wrap)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.Output()
	if err != nil {
		t.Errorf("below %s: %v", wrap, err)
	}
	return string(out)
}

// TestLockLeavesTheTerminalToItsCommand: the command writes to the terminal, asks for a password there although its input is a pipe,
// and gets the keys that send signals.
func TestLockLeavesTheTerminalToItsCommand(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	const script = `trap 'echo interrupted' INT; trap 'echo quit; exit 9' QUIT
		test -t 1 && test -t 2 && echo terminal
		read -r password </dev/tty; echo "got $password"
		while :; do sleep 0.05; done`
	for _, verb := range []string{"lock", "elect"} {
		user, program := terminalEnds(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		cmd := exec.CommandContext(ctx, processes.Binary, verb, "--server", c.Addresses()[0], "/terminal", "sh", "-c", script)
		cmd.Dir = t.TempDir()
		cmd.Stdin = strings.NewReader("")
		cmd.Stdout = program
		cmd.Stderr = program
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 1}
		require.NoError(t, cmd.Start())
		_ = program.Close() // so that reading ends with the command
		screen := bufio.NewScanner(user)
		for _, step := range []struct{ keys, want string }{{"", "terminal"}, {"secret\n", "got secret"}, {"\x03", "interrupted"}, {"\x1c", "quit"}} {
			_, err := io.WriteString(user, step.keys)
			require.NoError(t, err)
			for !strings.HasSuffix(screen.Text(), step.want) {
				if !screen.Scan() {
					t.Fatalf("%s: the terminal never showed %q", verb, step.want)
				}
			}
		}
		if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 9 {
			t.Errorf("%s: got %v, want the command's status 9", verb, cmd.ProcessState)
		}
	}
}

// startOnTerminal starts a script in the foreground of a new terminal, with other input. $WRAP is a lock.
func startOnTerminal(t *testing.T, script string) (dir string, user *os.File) {
	t.Helper()
	c := processes.New(t, 1)
	user, program := terminalEnds(t)
	cmd := exec.Command("bash", "-c", script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), fmt.Sprintf("WRAP=%s lock --server %s /l --", processes.Binary, c.Addresses()[0]))
	cmd.Stdout = program
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 1}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = cmd.Wait()
	})
	return cmd.Dir, user
}

// TestKilledLockEndsItsJobOnATerminal: the job shares its process group with the caller, which must survive.
func TestKilledLockEndsItsJobOnATerminal(t *testing.T) {
	t.Parallel()
	dir, _ := startOnTerminal(t, `echo $$ >caller
		$WRAP sh -c 'sleep 600 & echo $! >child; wait' &
		echo $! >lock
		exec sleep 600`)
	child := awaitNumber(t, filepath.Join(dir, "child"))
	require.NoError(t, syscall.Kill(awaitNumber(t, filepath.Join(dir, "lock")), syscall.SIGKILL))
	processes.Eventually(t, "the job ends with zabkeeper", func() bool { return !runs(child) })
	if !runs(awaitNumber(t, filepath.Join(dir, "caller"))) {
		t.Error("the caller has ended, too")
	}
}

// TestInterruptReachesTheCommandOnce: lock passes on an INT that a supervisor sends to it alone, but not Ctrl-C.
func TestInterruptReachesTheCommandOnce(t *testing.T) {
	t.Parallel()
	dir, user := startOnTerminal(t, `exec $WRAP sh -c 'n=0
		trap "n=\$((n+1)); echo \$n >interrupt\$n" INT
		trap "echo \$n >total; exit" TERM
		echo $PPID >lock
		while :; do sleep 0.05; done'`)
	lock := awaitNumber(t, filepath.Join(dir, "lock"))
	require.NoError(t, syscall.Kill(lock, syscall.SIGINT))
	awaitNumber(t, filepath.Join(dir, "interrupt1"))
	_, err := io.WriteString(user, "\x03")
	require.NoError(t, err)
	awaitNumber(t, filepath.Join(dir, "interrupt2"))
	require.NoError(t, syscall.Kill(lock, syscall.SIGTERM))
	if total := awaitNumber(t, filepath.Join(dir, "total")); total != 2 {
		t.Errorf("the command got INT %d times, want 2", total)
	}
}
