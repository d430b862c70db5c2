package recipes_test

import (
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestChatProgram lets three people chat while servers are killed one after another. A newcomer then sees every
// message.
func TestChatProgram(t *testing.T) {
	t.Parallel()
	cluster := processes.NewWith(t, 3, timeouts.Real)
	const each = 60
	hosts := strings.Join(cluster.Addresses(), ",")
	names := []string{"anna", "bert", "çelik"}
	var programs []*exec.Cmd
	var inputs []io.WriteCloser
	outs, notices := make([]*bytes.Buffer, len(names)), make([]*bytes.Buffer, len(names))
	for i, name := range names {
		cmd := exec.Command(processes.Binary, "chat", "--room", "kitchen", "--name", name, hosts)
		in, err := cmd.StdinPipe()
		require.NoError(t, err)
		outs[i], notices[i] = &bytes.Buffer{}, &bytes.Buffer{}
		cmd.Stdout, cmd.Stderr = outs[i], notices[i]
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		programs, inputs = append(programs, cmd), append(inputs, in)
	}
	for n := range each {
		for i, in := range inputs {
			_, err := fmt.Fprintf(in, "%d from %s 👋\n", n, names[i])
			require.NoError(t, err)
		}
		if n%20 == 10 {
			cluster.Restart(cluster.Servers[n/20])
		}
	}
	for i, in := range inputs {
		_ = in.Close()
		if err := programs[i].Wait(); err != nil {
			t.Errorf("%s: %v\n%s", names[i], err, notices[i])
		}
	}
	history, err := exec.Command(processes.Binary, "chat", "--room", "kitchen", "--name", "late", hosts).Output()
	require.NoError(t, err)
	var want, got []string
	for _, name := range names {
		for n := range each {
			want = append(want, fmt.Sprintf("%s: %d from %s 👋", name, n, name))
		}
	}
	for line := range strings.Lines(string(history)) {
		got = append(got, strings.TrimSuffix(line, "\n"))
	}
	slices.Sort(want)
	if sorted := slices.Sorted(slices.Values(got)); !slices.Equal(sorted, want) {
		t.Errorf("the history has %d messages, want each of %d once:\n%q", len(got), len(want), got)
	}
	for i, name := range names { // people who left early have seen the beginning
		if !bytes.HasPrefix(history, outs[i].Bytes()) {
			t.Errorf("%s saw\n%s\nwant the beginning of\n%s", name, outs[i], history)
		}
		t.Logf("notices for %s:\n%s", name, notices[i])
	}
}
