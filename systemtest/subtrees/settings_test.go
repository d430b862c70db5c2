package subtrees

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// largeInput returns the input of an import that does not fit into one transaction.
func largeInput() string {
	var lines strings.Builder
	lines.WriteString(`{"path":"/"}`)
	for i := range 20 {
		fmt.Fprintf(&lines, `{"path":"/%d","text":%q}`, i, strings.Repeat("x", 10_000))
	}
	return lines.String()
}

func TestImportIgnoresAQuotaThatIsNotEnforced(t *testing.T) {
	t.Parallel()
	at := processes.NewWith(t, 1, "enforce_quota = false\n").Addresses()[0]
	processes.Must(t, processes.Binary, "create", "--server", at, "/app")
	processes.Must(t, processes.Binary, "setquota", "--server", at, "-N", "5", "/app")
	out, err := processes.Command(largeInput(), processes.Binary, "import", at+"/app")
	require.NoError(t, err)
	require.Contains(t, out, "20 created")
}

func TestImportRefusesATargetWithoutTTLs(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) string{
		"zabkeeper": func(t *testing.T) string { return processes.NewWith(t, 1, "extended_types = false\n").Addresses()[0] },
		"ZooKeeper": func(t *testing.T) string { return startZooKeeper(t).Client },
	} {
		t.Run(name, func(t *testing.T) {
			at := start(t)
			_, err := processes.Command(largeInput()+`{"path":"/flag","ttl_ms":60000}`, processes.Binary, "import", at+"/app")
			require.ErrorContains(t, err, "jq -c 'del(.ttl_ms)'")
			_, err = processes.Run("stat", "--server", at, "/app")
			require.ErrorContains(t, err, "does not exist")
		})
	}
}
