package migrate

import (
	"context"
	"fmt"
	"io"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

func printWarnings(out io.Writer, warnings []string) {
	for _, warning := range warnings {
		_, _ = fmt.Fprintln(out, "warning:", wording.PrintableLine(warning))
	}
}

// dryRunVerdict returns the words with which the last line of a dry run begins.
func dryRunVerdict(warnings []string) string {
	if len(warnings) > 0 {
		return "applications may fail as the warnings say, but"
	}
	return "ready:"
}

// What it means for each direction of a move that Curator cannot follow the cluster's members.
const (
	curatorAfterMigrate = "Curator learns the new servers from the ensemble, but cannot follow later changes of the members, or a move back"
	curatorAfterLead    = "Curator cannot follow to the ZooKeeper servers, so change its connect strings before you stop the zabkeeper servers"
)

// warnOfCurator prints the consequence if the cluster hides its members' addresses.
func warnOfCurator(ctx context.Context, c *cluster.Cluster, out io.Writer, consequence string) {
	if migration.AskLimits(ctx, c.Asker(), c.Addresses()).HideAddresses() {
		_, _ = fmt.Fprintf(out, "note: %s. To let it follow, set advertise_client_addresses = true on all zabkeeper servers, and restart them; "+
			"in a zoo.cfg, add the client ports to the server lines instead\n", consequence)
	}
}
