package recipes_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestTheBackgroundDoesNotOutliveTheLock: a script exits, and leaves a program in its process group, in
// another one, or in another session.
func TestTheBackgroundDoesNotOutliveTheLock(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	session := c.Connect(t)
	for _, wrapper := range []string{"env", "timeout 600", "setsid"} {
		for _, test := range []struct {
			how, command string
			onTerminal   bool
			status       int
		}{
			{"ends", "lock", false, 7},
			{"ends", "lock", true, 7},
			{"term", "lock", false, 143},
			{"lost", "lock", false, 123},
			{"stopped", "elect", false, 7},
			{"left", "lock --leave-running", false, 7},
			{"left", "elect --leave-running", false, 7},
		} {
			name := strings.ReplaceAll(fmt.Sprint(wrapper, test), " ", "-")
			t.Run(name, func(t *testing.T) {
				path := "/" + name
				script := wrapper + ` sh -c 'echo $$ >child; exec sleep 600' & until [ -s child ]; do sleep 0.01; done; exit 7`
				cmd := exec.Command(processes.Binary, append(strings.Fields(test.command), "--server", c.Addresses()[0], path, "sh", "-c", script)...)
				cmd.Dir = t.TempDir()
				cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
				if test.onTerminal {
					cmd.Stdin = openTerminal(t)
				}
				messages, err := os.Create(filepath.Join(cmd.Dir, "messages"))
				require.NoError(t, err)
				defer messages.Close()
				cmd.Stderr = messages
				require.NoError(t, cmd.Start())
				defer cmd.Process.Kill()
				child := awaitNumber(t, filepath.Join(cmd.Dir, "child"))
				defer func() {
					if runs(child) {
						_ = syscall.Kill(child, syscall.SIGKILL)
					}
				}()
				if test.command == "lock" {
					processes.Eventually(t, "lock names the program", func() bool {
						text, _ := os.ReadFile(messages.Name())
						return strings.Contains(string(text), fmt.Sprint(" with PID ", child))
					})
					participants, err := session.Children(t.Context(), path)
					require.NoError(t, err)
					require.NotEmpty(t, participants, "the lock is still held")
				}
				switch test.how {
				case "ends":
					err = syscall.Kill(child, syscall.SIGKILL)
				case "term":
					err = cmd.Process.Signal(syscall.SIGTERM)
				case "lost":
					_, err = session.DeleteAll(t.Context(), path, 10)
				}
				require.NoError(t, err)
				_ = cmd.Wait()
				require.Equal(t, test.status, cmd.ProcessState.ExitCode())
				require.Equal(t, test.how == "left", runs(child))
			})
		}
	}
}

// TestLockLetsADaemonGo: only a program that has both left the session and closed the inherited files is a daemon.
func TestLockLetsADaemonGo(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 1)
	keepInheritedFilesFromChildren(t)
	const closed = "</dev/null >/dev/null 2>&1"
	for name, test := range map[string]struct {
		command, wrapper, files string
		awaited, survives       bool
	}{
		"daemon":           {"lock", "setsid", closed + " 3>&-", false, true},
		"same-session":     {"lock", "env", closed + " 3>&-", true, false},
		"keeps-a-file":     {"lock", "setsid", closed, true, false},
		"keeps-its-output": {"lock", "setsid", "5>&2 " + closed + " 3>&-", true, false},
		"election":         {"elect", "setsid", closed + " 3>&-", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			script := test.wrapper + ` sh -c 'echo $$ >child; exec sleep 600' ` + test.files + ` & until [ -s child ]; do sleep 0.01; done; exit 7`
			cmd := exec.CommandContext(ctx, processes.Binary, test.command, "--server", c.Addresses()[0], "/"+name, "sh", "-c", script)
			cmd.Dir = t.TempDir()
			cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
			messages, err := os.Create(filepath.Join(cmd.Dir, "messages"))
			require.NoError(t, err)
			defer messages.Close()
			extra, err := os.Create(filepath.Join(cmd.Dir, "extra"))
			require.NoError(t, err)
			defer extra.Close()
			cmd.Stderr, cmd.ExtraFiles = messages, []*os.File{extra}
			require.NoError(t, cmd.Start())
			child := awaitNumber(t, filepath.Join(cmd.Dir, "child"))
			defer func() {
				if runs(child) {
					_ = syscall.Kill(child, syscall.SIGKILL)
				}
			}()
			if test.awaited {
				processes.Eventually(t, "lock names the program", func() bool {
					text, _ := os.ReadFile(messages.Name())
					return strings.Contains(string(text), fmt.Sprint(" with PID ", child))
				})
				require.NoError(t, syscall.Kill(child, syscall.SIGKILL))
			}
			_ = cmd.Wait()
			require.Equal(t, 7, cmd.ProcessState.ExitCode())
			require.Equal(t, test.survives, runs(child))
		})
	}
}

// keepInheritedFilesFromChildren hides the descriptors that the shell or CI has left open in this process.
func keepInheritedFilesFromChildren(t *testing.T) {
	entries, err := os.ReadDir("/proc/self/fd")
	require.NoError(t, err)
	for _, entry := range entries {
		if fd, _ := strconv.Atoi(entry.Name()); fd > syscall.Stderr {
			syscall.CloseOnExec(fd)
		}
	}
}
