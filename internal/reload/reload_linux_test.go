package reload

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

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

func TestOtherProgramGetsTheSignal(t *testing.T) {
	other := exec.Command("sleep", "60")
	require.NoError(t, other.Start())
	result, err := Request(other.Process.Pid, time.Minute)
	require.NoError(t, err)
	require.Equal(t, Unknown, result.Outcome)
	require.ErrorContains(t, other.Wait(), "hangup")
}
