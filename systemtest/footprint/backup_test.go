package footprint

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// A backup without space fails, and the space that it names is enough.
func TestBackupNamesItsSpace(t *testing.T) {
	if what := processes.Lacking("unshare", "mount"); what != "" {
		t.Skipf("needs %s; 'make test-all' runs this test, as root on Debian", what)
	}
	s := processes.New(t, 1).Servers[0]
	backUp := func(megabytes string) (string, error) {
		script := fmt.Sprintf(`mount -t tmpfs -o size=%s000000 none "$1" && exec "$0" backup create "$1" %s`, megabytes, s.Client)
		return processes.Command("", "unshare", "--mount", "sh", "-c", script, processes.Binary, t.TempDir())
	}
	check := func(tooSmall string) {
		output, err := backUp(tooSmall)
		require.Error(t, err)
		t.Log(output)
		needed := regexp.MustCompile(`needs up to (\d+)\S* MB`).FindStringSubmatch(output)
		require.NotNil(t, needed)
		_, err = backUp(needed[1])
		require.NoError(t, err)
	}
	l := load{znodes: 900, valueBytes: 100_000, writes: 2500, inFlight: 10}
	l.fill(t, s, func() {})
	check("50") // it reads the log
	l.rewrite(t, s, func() {})
	check("50") // it reads a snapshot
}
