package operate

import (
	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/service"
	"github.com/zabkeeper/zabkeeper/internal/system/logqueue"
)

// asService treats the output of a repeating 'backup create' as a log, for which no backup waits.
func asService(env *cluster.Environment, create *cobra.Command) *cobra.Command {
	run := create.RunE
	create.RunE = func(c *cobra.Command, args []string) error {
		continuous, _ := c.Flags().GetBool("continuous") // both flags exist
		every, _ := c.Flags().GetDuration("every")
		if !continuous && every == 0 {
			return run(c, args)
		}
		defer service.Begin(&env.Streams)()
		out := logqueue.New(env.Stdout)
		defer out.Close()
		env.Stdout = out
		return run(c, args)
	}
	return create
}
