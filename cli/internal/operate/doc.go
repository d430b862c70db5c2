// Package operate has the flags, help and output of the commands for a running cluster: status, node, top, trace, word, balance
// and history. Package remote asks and changes the cluster, package balancer balances, and package backup reads the history.
// Commands also lists the command of package backups.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/backups"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
)

// Commands returns the commands for a running cluster.
func Commands(env *cluster.Environment) []*cobra.Command {
	return append(env.Connecting(newStatusCommand(env), newTraceCommand(env), newWordCommand(env), newNodeCommand(env)),
		newTopCommand(env), newBalanceCommand(env), backups.Command(env), newHistoryCommand(env), backups.UndoCommand(env),
		newLauncherCommand(env))
}
