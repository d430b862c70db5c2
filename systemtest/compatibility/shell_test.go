package compatibility

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestShellWithBothServers: zabkeeper's shell prints the same with either server.
func TestShellWithBothServers(t *testing.T) {
	t.Parallel()
	link := newScripts(t, Zabkeeper, "")
	views := map[string]view{}
	for _, kind := range []string{ZooKeeper, Zabkeeper} {
		address := New(t, kind, Configuration{}).Address
		views[kind] = link.viewOfShell(address)
		run := func(line string) string {
			return link.run("", "zkCli.sh", append([]string{"-server", address}, strings.Fields(line)...)...)
		}
		for _, line := range []string{"create /limited", "setquota -N 2 /limited", "setquota -B 100 /limited", "create /limited/a"} {
			require.Contains(t, run(line), "succeeds: true", "%s: %s", kind, line)
		}
		require.Contains(t, run("create /limited/b"), "succeeds: false", kind)
		for _, line := range []string{"listquota /limited", "delquota -N /limited", "create /limited/b", "delquota /limited"} {
			views[kind][fmt.Sprintf("with a quota: %q", line)] = run(line)
		}
	}
	require.Equal(t, views[ZooKeeper], views[Zabkeeper])
}
