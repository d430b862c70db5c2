package cli

import (
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
)

func newVersionCommand(env *cluster.Environment) *cobra.Command {
	var output console.Format
	c := &cobra.Command{
		Use:         "version",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Print the version",
		Example:     "  zabkeeper version",
		Args:        cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if output != console.Text {
				return output.Write(env.Stdout, map[string]string{
					"version": product.Version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH})
			}
			_, err := fmt.Fprintf(env.Stdout, "zabkeeper %s %s %s/%s\n",
				product.Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
	output.AddTo(c)
	return c
}
