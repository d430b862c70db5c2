package upgrades_test

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestExportIsConvertedForAnOldImport runs the manual's command that removes what an old import refuses.
func TestExportIsConvertedForAnOldImport(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/operate/upgrading-older.md")
	require.NoError(t, err)
	convert := regexp.MustCompile(`(sed .*"counter".*) tree\.jsonl`).FindStringSubmatch(string(page))
	require.NotNil(t, convert)

	server := "--server=" + processes.New(t, 1).Addresses()[0]
	const value = `{"name":"a","counter":7}`
	processes.Must(t, processes.Binary, "create", server, "-p", "/app/order-0000002000", value)
	output, err := exec.CommandContext(t.Context(), processes.Binary, "export", server, "/app").Output()
	require.NoError(t, err)
	export := string(output)
	oldImport := []string{releases.Program(t, "0.6.0"), "import", server, "/copy"}
	_, err = processes.Command(export, oldImport...)
	require.ErrorContains(t, err, "unknown field")

	converted, err := processes.Command(export, "sh", "-c", convert[1])
	require.NoError(t, err)
	_, err = processes.Command(converted, oldImport...)
	require.NoError(t, err)
	got, err := processes.Run("get", server, "/copy/order-0000002000")
	require.NoError(t, err)
	require.JSONEq(t, value, got)
}
