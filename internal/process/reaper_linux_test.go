package process

import (
	"context"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestReaperTakesOrphansAndLeavesTheCommandsStatus(t *testing.T) {
	if err := unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); err != nil {
		t.Skip("this process cannot adopt orphans:", err)
	}
	defer unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
	var r Reaper
	defer r.Start()()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	// A zombie still takes signals, so the loop ends only if the orphan is reaped while the command runs.
	const script = `orphan=$(sleep 600 >/dev/null & echo $!); kill -KILL $orphan; while kill -0 $orphan 2>/dev/null; do sleep 0.01; done; exit 7`
	for range 5 {
		cmd := exec.CommandContext(ctx, "sh", "-c", script)
		require.Error(t, r.Run(cmd))
		require.Equal(t, 7, cmd.ProcessState.ExitCode())
	}
}
