package recipes_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/relay"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// ignoresTERM starts a child that ignores TERM and has an environment of its own, and one that is an orphan. They write their numbers.
const ignoresTERM = `env -i sh -c 'trap "" TERM; echo $$ >child; while :; do sleep 0.1; done' &
(sh -c 'trap "" TERM; echo $$ >orphan; while :; do sleep 0.1; done' &)
until [ -e crash ]; do sleep 0.05; done; kill -KILL $$`

// TestLockEndsTheWholeJob: however a holder is stopped, none of its processes stays.
func TestLockEndsTheWholeJob(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	session := c.Connect(t)
	for _, test := range []struct {
		how        string
		onTerminal bool
		status     int
	}{{"deleted", false, 123}, {"deleted", true, 123}, {"crashed", false, 137}, {"term", false, 143}, {"term", true, 143}, {"kill", false, -1}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			dir, path := t.TempDir(), fmt.Sprint("/", test.how, test.onTerminal)
			cmd := exec.Command(processes.Binary, "lock", "--server", c.Addresses()[0], "--grace", "100ms", path, "sh", "-c", ignoresTERM)
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // without the terminal on which the tests may run
			if cmd.Dir = dir; test.onTerminal {
				cmd.Stdin = openTerminal(t)
			}
			require.NoError(t, cmd.Start())
			defer cmd.Process.Kill()
			pids := []int{awaitNumber(t, filepath.Join(dir, "child")), awaitNumber(t, filepath.Join(dir, "orphan"))}
			ended := func() bool { return !runs(pids[0]) && !runs(pids[1]) }
			var err error
			switch test.how {
			case "deleted":
				_, err = session.DeleteAll(t.Context(), path, 10)
			case "crashed":
				err = os.WriteFile(filepath.Join(dir, "crash"), nil, 0o600)
			case "term":
				err = cmd.Process.Signal(syscall.SIGTERM)
			case "kill":
				err = cmd.Process.Kill()
				processes.Eventually(t, "the job ends with zabkeeper", ended)
			}
			require.NoError(t, err)
			if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != test.status || !ended() {
				t.Errorf("got %v, want status %d; the job has ended: %v", cmd.ProcessState, test.status, ended())
				for _, pid := range pids {
					_ = syscall.Kill(pid, syscall.SIGKILL)
				}
			}
		})
	}
}

// countsTERM is a program that appends a line to the file $1.got for each TERM, and runs until it is killed.
const countsTERM = `trap 'echo 1 >>$1.got' TERM; echo $$ >$1; while :; do sleep 0.05; done`

// TestOneStopSendsOneTERM: a start script exits after a forwarded TERM, and leaves a program that has had it, and one that has not.
func TestOneStopSendsOneTERM(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	const script = `trap 'stopped=1' TERM
		sh count.sh early &
		until [ "$stopped" ] && [ -s early.got ]; do sleep 0.05; done
		sh count.sh late &
		until [ -s late ]; do sleep 0.05; done
		exit 7`
	for command, onTerminal := range map[string]bool{"elect": false, "lock": true} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command(processes.Binary, command, "--server", c.Addresses()[0], "--grace", "3s", "--session-timeout", "40s",
				"/"+command, "sh", "-c", script)
			cmd.Dir = t.TempDir()
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			if onTerminal {
				cmd.Stdin = openTerminal(t)
			}
			require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, "count.sh"), []byte(countsTERM), 0o600))
			require.NoError(t, cmd.Start())
			defer cmd.Process.Kill()
			awaitNumber(t, filepath.Join(cmd.Dir, "early"))
			require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
			_ = cmd.Wait()
			require.Equal(t, 7, cmd.ProcessState.ExitCode())
			for _, name := range []string{"early", "late"} {
				require.False(t, runs(awaitNumber(t, filepath.Join(cmd.Dir, name))), name)
				got, err := os.ReadFile(filepath.Join(cmd.Dir, name+".got"))
				require.NoError(t, err)
				require.Equal(t, "1\n", string(got), name)
			}
		})
	}
}

// TestInterruptedScriptLeavesNoProgram: a script's background programs ignore INT, and its trap makes it exit by itself.
func TestInterruptedScriptLeavesNoProgram(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	cmd := exec.Command(processes.Binary, "lock", "--server", c.Addresses()[0], "--grace", "100ms", "/l",
		"sh", "-c", `trap 'exit 1' INT; sh -c 'echo $$ >child; exec sleep 600' & while :; do sleep 0.05; done`)
	cmd.Dir = t.TempDir()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	require.NoError(t, cmd.Start())
	defer cmd.Process.Kill()
	child := awaitNumber(t, filepath.Join(cmd.Dir, "child"))
	require.NoError(t, cmd.Process.Signal(syscall.SIGINT))
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 1 {
		t.Errorf("got %v, want the script's status 1", cmd.ProcessState)
	}
	if runs(child) {
		t.Error("the program runs after the release")
		_ = syscall.Kill(child, syscall.SIGKILL)
	}
}

// TestLockEndsProgramsBelowTimeout: timeout(1) starts a process group of its own, but is no daemon.
func TestLockEndsProgramsBelowTimeout(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	for _, onTerminal := range []bool{false, true} {
		cmd := exec.Command(processes.Binary, "lock", "--server", c.Addresses()[0], "--grace", "100ms", "/l",
			"sh", "-c", `timeout 600 sh -c 'trap "" TERM; echo $$ >child; exec sleep 600'; exit`)
		if cmd.Dir = t.TempDir(); onTerminal {
			cmd.Stdin = openTerminal(t)
		}
		require.NoError(t, cmd.Start())
		pid := awaitNumber(t, filepath.Join(cmd.Dir, "child"))
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		if _ = cmd.Wait(); runs(pid) {
			t.Errorf("the program runs after the release; on a terminal: %v", onTerminal)
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// TestLockEndsACommandThatLeavesItsGroup: on a terminal, the command starts in the group of the lock, but need not stay there.
func TestLockEndsACommandThatLeavesItsGroup(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	session := c.Connect(t)
	for _, wrapper := range []string{"timeout 600", "setsid"} {
		for _, how := range []string{"deleted", "term", "kill", "ctrl-c"} {
			t.Run(wrapper+" "+how, func(t *testing.T) {
				path := "/" + strings.Fields(wrapper)[0] + "-" + how
				args := append([]string{"lock", "--server", c.Addresses()[0], "--grace", "100ms", path}, strings.Fields(wrapper)...)
				const script = `(sleep 600 & echo $! >orphan); sh -c 'echo $$ >child; exec sleep 600'; exit`
				cmd := exec.Command(processes.Binary, append(args, "sh", "-c", script)...)
				user, program := terminalEnds(t)
				cmd.Dir = t.TempDir()
				cmd.Stdout = program
				cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Ctty: 1}
				require.NoError(t, cmd.Start())
				defer cmd.Wait()
				defer cmd.Process.Kill()
				child := awaitNumber(t, filepath.Join(cmd.Dir, "child"))
				defer func() {
					if runs(child) {
						_ = syscall.Kill(child, syscall.SIGKILL)
					}
				}()
				awaitGuard(t, awaitProgram(t, cmd.Dir, "orphan"))

				var err error
				switch how {
				case "deleted":
					_, err = session.DeleteAll(t.Context(), path, 10)
				case "term":
					err = cmd.Process.Signal(syscall.SIGTERM)
				case "kill":
					err = cmd.Process.Kill()
				case "ctrl-c":
					_, err = io.WriteString(user, "\x03")
				}
				require.NoError(t, err)
				processes.Eventually(t, "the job and the lock end", func() bool { return !runs(child) && !runs(cmd.Process.Pid) })
			})
		}
	}
}

// awaitGuard waits until a lock on a terminal has told its watchdog about the command. Only after that does it reap an orphan.
func awaitGuard(t *testing.T, orphan int) {
	t.Helper()
	require.NoError(t, syscall.Kill(orphan, syscall.SIGKILL))
	processes.Eventually(t, "the lock has reaped the orphan", func() bool { return state(orphan) == "" })
}

// TestKillComesBeforeTheNextHolder: a command that ignores TERM has ended when the next one starts, whatever --grace says.
func TestKillComesBeforeTheNextHolder(t *testing.T) {
	t.Parallel()
	cluster, dir := processes.New(t, 1), t.TempDir()
	link := relay.Start(t, relay.AnyPort, cluster.Addresses()[0])
	var output strings.Builder
	// KILL comes a twentieth of the timeout before the deadline. A busy machine needs that to be a whole second.
	cmd := exec.Command(processes.Binary, "lock", "--server", link.Address, "--session-timeout", "20s", "--grace", "1m", "/l", "sh", "-c", ignoresTERM)
	cmd.Dir, cmd.Stderr = dir, &output
	require.NoError(t, cmd.Start())
	defer cmd.Process.Kill()
	pid := awaitNumber(t, filepath.Join(dir, "child"))
	link.Blackhole()
	held, err := recipes.NewLock(cluster.Connect(t), "/l", recipes.LockOptions{}).Acquire(t.Context())
	require.NoError(t, err)
	defer held.Release(t.Context())
	if runs(pid) {
		t.Error("the command runs beside the next holder")
	}
	if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != 123 || !strings.Contains(output.String(), "--grace 1m0s does not fit a session timeout of 20s") {
		t.Errorf("got %v, %s", cmd.ProcessState, &output)
	}
}

// TestSignalEndsAnElectionWhoseLeadIsLost: elect must not stand again just because it notices the loss before the command's end.
func TestSignalEndsAnElectionWhoseLeadIsLost(t *testing.T) {
	t.Parallel()
	cluster := processes.New(t, 1)
	session := cluster.Connect(t)
	for _, test := range []struct {
		name        string
		signal      syscall.Signal
		end         string // how the command ends, when it has had the signal and the lead is lost
		standsAgain bool
	}{
		{"killed", syscall.SIGHUP, `trap - HUP; kill -HUP $$`, false},
		{"interrupted", syscall.SIGINT, `trap - INT; kill -INT $$`, false},
		{"reloaded", syscall.SIGHUP, `trap - TERM; kill -TERM $$`, true},
		{"wrapper", syscall.SIGHUP, `exit 129`, true}, // a script may report 128+HUP although it has survived that signal
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			dir, path := t.TempDir(), "/"+test.name
			// The tests may have inherited ignored signals, which a shell cannot undo.
			cmd := exec.Command("env", "--default-signal", processes.Binary, "elect", "--server", cluster.Addresses()[0],
				"--grace", "1m", "--session-timeout", "40s", path, "sh", "-c", `[ -e started ] && exit 7
				trap 'echo 1 >signaled' HUP INT; trap '`+test.end+`' TERM
				echo 1 >started
				while :; do sleep 0.05; done`)
			cmd.Dir = dir
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			require.NoError(t, cmd.Start())
			defer cmd.Process.Kill()
			awaitNumber(t, filepath.Join(dir, "started"))
			require.NoError(t, cmd.Process.Signal(test.signal))
			awaitNumber(t, filepath.Join(dir, "signaled"))
			_, err := session.DeleteAll(t.Context(), path, 10)
			require.NoError(t, err)
			want := 123
			if test.standsAgain {
				want = 7
			}
			if _ = cmd.Wait(); cmd.ProcessState.ExitCode() != want {
				t.Errorf("got %v, want status %d", cmd.ProcessState, want)
			}
		})
	}
}

func awaitNumber(t *testing.T, file string) (n int) {
	t.Helper()
	processes.Eventually(t, file+" has a number", func() bool {
		text, _ := os.ReadFile(file)
		n, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return n > 0
	})
	return n
}

func runs(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State != "Z"
}

// openTerminal returns the program's end of a new terminal.
func openTerminal(t *testing.T) *os.File {
	t.Helper()
	_, program := terminalEnds(t)
	return program
}

// terminalEnds returns both ends of a new terminal.
func terminalEnds(t *testing.T) (user, program *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("no terminals here: %v", err)
	}
	t.Cleanup(func() { _ = user.Close() })
	n, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	err = errors.Join(err, unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0))
	require.NoError(t, err)
	program, err = os.OpenFile(fmt.Sprint("/dev/pts/", n), os.O_RDWR|unix.O_NOCTTY, 0)
	require.NoError(t, err)
	t.Cleanup(func() { _ = program.Close() })
	return user, program
}
