package reload

import (
	"context"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/signals"
)

func TestMain(m *testing.M) {
	signals.Reset()
	m.Run()
}

// serve makes this process a server, and returns its callers and signals.
func serve(t *testing.T) (*Callers, <-chan os.Signal) {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP)
	t.Cleanup(func() { signal.Stop(hangup) })
	callers := new(Callers)
	require.NoError(t, callers.Listen())
	t.Cleanup(callers.Close)
	return callers, hangup
}

// A reload that is already running may have read the files before the caller wrote them.
func TestCallerGetsTheResultOfALaterReload(t *testing.T) {
	callers, hangup := serve(t)
	want := Result{Outcome: OK, Applied: []string{}, RestartPending: []string{"tick_time"}}
	results := make(chan Result)
	callers.Answer(func() Result {
		go func() {
			result, _ := Request(os.Getpid(), time.Minute)
			results <- result
		}()
		<-hangup
		return Result{Outcome: Failed}
	})
	callers.Answer(func() Result { return want })
	require.Equal(t, want, <-results)
}

func TestSilenceIsAFailure(t *testing.T) {
	_, hangup := serve(t)
	result, err := Request(os.Getpid(), 50*time.Millisecond)
	require.NoError(t, err)
	<-hangup
	require.Equal(t, Failed, result.Outcome)
	require.Contains(t, result.Reason, "has not confirmed")
}

// start runs a program that has this name and these arguments, reports no results, and ends at a signal or at the end of its input.
func start(t *testing.T, commandLine string) (*exec.Cmd, io.Closer) {
	words := strings.Fields(commandLine)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	c := exec.CommandContext(ctx, "sh", append([]string{"-c", "echo; read -r line; exit 0"}, words[1:]...)...)
	c.Args[0] = words[0]
	input, err := c.StdinPipe()
	require.NoError(t, err)
	output, err := c.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, c.Start())
	_, err = output.Read(make([]byte, 1)) // the kernel sets the command line only after Start has returned
	require.NoError(t, err)
	return c, input
}

func TestEarlierReleaseGetsTheSignal(t *testing.T) {
	for _, commandLine := range []string{
		"/usr/bin/zabkeeper serve",
		"zabkeeper container",
		"./zabkeeper-0.13.0 zkServer.sh start-foreground",
		filepath.Base(os.Args[0]) + " serve", // both programs were renamed
	} {
		server, _ := start(t, commandLine)
		result, err := Request(server.Process.Pid, time.Minute)
		require.NoError(t, err)
		require.Equal(t, Unknown, result.Outcome)
		require.ErrorContains(t, server.Wait(), "hangup")
	}
}

func TestOtherProgramSurvives(t *testing.T) {
	const noServer = "is not a zabkeeper server"
	for commandLine, want := range map[string]string{
		"zabkeeper balance":                 noServer,
		"/opt/zabkeeper/mkdocs serve":       noServer,
		"docker container run zabkeeper":    noServer,
		"bash zkServer.sh start-foreground": noServer,
		"zabkeeper lock /l -- app serve":    noServer,
		"sudo zabkeeper serve":              noServer,
		"zabkeeper serve --ephemeral":       "no settings to reload",
	} {
		other, input := start(t, commandLine)
		_, err := Request(other.Process.Pid, time.Minute)
		require.ErrorContains(t, err, want, commandLine)
		require.NoError(t, input.Close())
		require.NoError(t, other.Wait())
	}
}
