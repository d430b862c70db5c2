package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/treesession"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

// differ compares two trees.
type differ struct {
	env     *cluster.Environment
	numbers bool
	output  console.Format

	nodes              atomic.Int64 // compared so far
	different          int
	unreadable, hidden wording.Paths
}

func newDiffCommand(env *cluster.Environment) *cobra.Command {
	d := &differ{env: env}
	c := &cobra.Command{
		Use:   "diff HOST:PORT[,HOST:PORT...][/PATH] HOST:PORT[,HOST:PORT...][/PATH]",
		Short: "Compare the data of two clusters",
		Long: `Compare the data and ACLs of two clusters, znode by znode, while both serve
clients. Both can run zabkeeper or ZooKeeper. A znode that differs is read again before it
is reported. The exit status is 1 if there are differences, or znodes that you may not read.
To compare two servers of one cluster, give the address of one server in each argument.`,
		Example: "  zabkeeper diff old:2181/app new:2181/app",
		Args:    cobra.ExactArgs(2),
		RunE:    func(c *cobra.Command, args []string) error { return d.run(c.Context(), args) },
	}
	d.output.AddTo(c)
	c.Flags().BoolVar(&d.numbers, "numbers", false, "also compare zxids, times and versions, which 'follow' copies")
	flagcheck.Declare(c, flagcheck.Address(func(l *flagcheck.Line) bool { return l.HasAddress(0) && l.HasAddress(1) }))
	return c
}

func (d *differ) run(ctx context.Context, args []string) error {
	first, second, err := findBoth(ctx, d.env, args, false)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	a, err := treesession.Connect(ctx, first, d.env.Stderr)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer cluster.Close(a)
	b, err := treesession.Connect(ctx, second, d.env.Stderr)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer cluster.Close(b)
	endProgress := console.ShowProgress(d.env.Stderr, func() string { return fmt.Sprintf("%d nodes compared", d.nodes.Load()) })
	comparison := migration.Comparison{
		A:             a,
		B:             b,
		Numbers:       d.numbers,
		Compared:      func(n int) { d.nodes.Store(int64(n)) },
		Unreadable:    d.unreadable.Add,
		HiddenDigests: d.hidden.Add,
	}
	err = comparison.Run(ctx, d.print)
	endProgress()
	if d.hidden.Len() > 0 {
		_, _ = fmt.Fprintf(d.env.Stderr, "warning: did not compare the digests in the ACL of %s; "+
			"only a login with the permission ADMIN sees them\n", &d.hidden)
	}
	if err := cmp.Or(treesession.Explain(err), d.verdict()); err != nil {
		return console.Failed(err)
	}
	if _, exists, err := a.Exists(ctx, "/"); err != nil || !exists {
		return console.Failed(cmp.Or(err, fmt.Errorf("nothing to compare: neither %s nor %s exists", args[0], args[1])))
	}
	_, _ = fmt.Fprintf(d.env.Stderr, "%d nodes compared, no differences\n", d.nodes.Load())
	return nil
}

func (d *differ) print(found migration.Difference) error {
	d.different++
	if d.output != console.Text {
		return d.output.Write(d.env.Stdout, map[string]string{"path": found.Path, "difference": found.What})
	}
	_, err := fmt.Fprintln(d.env.Stdout, wording.PrintableLine(found.Path+": "+found.What))
	return err
}

// verdict returns nil if all znodes were compared, and are equal.
func (d *differ) verdict() error {
	var incomplete, different error
	if d.unreadable.Len() > 0 {
		incomplete = fmt.Errorf("the comparison is incomplete: no permission to read %s, and what is below", &d.unreadable)
	}
	if d.different > 0 {
		different = fmt.Errorf("%d of %d nodes differ", d.different, d.nodes.Load())
	}
	return errors.Join(incomplete, different)
}
