package launcher

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestTryOnATerminal covers the steps that 'make try' does not take when its output is captured.
func TestTryOnATerminal(t *testing.T) {
	processes.NeedProgram(t, "script")
	screen := newUser(t).do("script --quiet --return --command test_scripts/try.sh /dev/null")
	require.Contains(t, screen, "the cluster is still running")
	require.NotContains(t, screen, "One more server may fail")
}
