package applications

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// quickJava lets several JVMs start quickly on a small machine.
var quickJava = []string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
	"--add-opens=java.base/java.lang=ALL-UNNAMED"}

// startJava starts a server in Java, which ends with the test. args begin with its main class.
func startJava(t *testing.T, jars string, args ...string) *process.Process {
	t.Helper()
	return startProgram(t, args[0], slices.Concat([]string{"java"}, quickJava, []string{"-cp", jars}, args)...)
}

// startProgram starts a server, which ends with the test.
func startProgram(t *testing.T, name string, command ...string) *process.Process {
	t.Helper()
	log := filepath.Join(t.TempDir(), "log")
	proc, err := process.Start(exec.Command(command[0], command[1:]...), log)
	require.NoError(t, err)
	t.Cleanup(func() {
		ended := proc.Ended()
		proc.Kill()
		if t.Failed() {
			t.Logf("%s (ended before the test: %v):\n%s", name, ended, proc.LogTail())
		}
	})
	return proc
}

// runJava runs a program in Java to its end. args begin with its main class.
func runJava(t *testing.T, jars string, args ...string) {
	t.Helper()
	processes.Must(t, slices.Concat([]string{"java"}, quickJava, []string{"-cp", jars}, args)...)
}

// write writes a file for a program.
func write(t *testing.T, name, text string) (file string) {
	t.Helper()
	file = filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	return file
}

// clientWork is a client in Java, a subclass of Work, or in Python with work.py.
type clientWork struct {
	requests io.Writer
	answers  *bufio.Scanner
}

// startWork compiles and starts a client, and waits until it is ready.
func startWork(t *testing.T, jars, class string, args ...string) work {
	t.Helper()
	jars = processes.Compile(t, jars, "Work.java", class+".java")
	return startClient(t, class, slices.Concat([]string{"java"}, quickJava, []string{"-cp", jars, class}, args)...)
}

// startClient starts a client, and waits until it is ready.
func startClient(t *testing.T, name string, command ...string) work {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // if the application hangs
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	var log strings.Builder
	cmd.Stderr = &log
	requests, answers := processes.Pipes(t, cmd)
	t.Cleanup(func() {
		if _ = cmd.Wait(); t.Failed() {
			t.Logf("%s:\n%s", name, log.String()[max(0, log.Len()-2000):])
		}
	})
	w := &clientWork{requests, bufio.NewScanner(answers)}
	_, err := w.answer()
	require.NoError(t, err)
	return w
}

func (w *clientWork) step(n int) error {
	_, err := w.ask("step", n)
	return err
}

func (w *clientWork) check(n int) (string, error) { return w.ask("check", n) }

func (w *clientWork) ask(what string, n int) (string, error) {
	if _, err := fmt.Fprintln(w.requests, what, n); err != nil {
		return "", err
	}
	return w.answer()
}

func (w *clientWork) answer() (string, error) {
	if !w.answers.Scan() {
		return "", errors.New("the client has ended")
	}
	text, ok := strings.CutPrefix(w.answers.Text(), "ok ")
	if !ok {
		return "", errors.New(w.answers.Text())
	}
	return text, nil
}
