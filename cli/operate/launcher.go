package operate

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/operate/internal/launcher"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// newLauncherCommand returns the hidden command 'launcher'. It queries the servers exactly as 'status --nodes' does.
func newLauncherCommand(env *cluster.Environment) *cobra.Command {
	return launcher.Command(func(ctx context.Context, table *config.Table) ([]diagnosis.Server, error) {
		target, err := env.Cluster.FindTable(table.Name, io.Discard) // the scripts poll, so a warning would repeat
		if err != nil {
			return nil, err
		}
		source := &statusSource{
			cluster:    target,
			timeout:    3 * time.Second,
			mayBePlain: env.Cluster.InheritsTLS(),
		}
		return source.withLeader(ctx, source.servers(ctx, serversOf(table)), target.Table()), nil
	})
}
