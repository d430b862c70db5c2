package migration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestEnsembleOutlivesADeadCluster: the new cluster fails while clients get time to notice it. Neither migrate nor
// --finish may switch then, and a second migrate succeeds.
func TestEnsembleOutlivesADeadCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	old, new := newEnsembleIn(t, dir, ""), newCluster(t)
	session := connect(t, addresses(old)...)
	to := strings.Join(new.Addresses(), ",")
	migrate := exec.CommandContext(t.Context(), processes.Binary, "migrate", strings.Join(addresses(old), ","), to)
	var said strings.Builder
	migrate.Stderr = &said
	require.NoError(t, migrate.Start())
	processes.Eventually(t, "migrate has announced the new servers", func() bool {
		members, _, err := session.GetConfig(t.Context())
		return err == nil && strings.Contains(string(members), "observer")
	})
	for _, s := range new.Servers {
		s.Kill()
	}
	require.Error(t, migrate.Wait())
	require.Contains(t, said.String(), "the ensemble continues as before")
	later, err := session.Create(t.Context(), "/later", nil, client.CreateOptions{})
	require.NoError(t, err)

	new.StartAll()
	for _, dryRun := range []string{"--dry-run=true", "--dry-run=false"} {
		out, err := processes.Run("migrate", dryRun, "--finish", filepath.Join(dir, "1", "data"), to)
		require.Error(t, err, out)
		require.Contains(t, out, "not the transaction that ends the ensemble")
	}
	runMigrate(t, old, new, func() {})
	acceptsWrites(t, connect(t, new.Addresses()...), later)
}
