package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/migration"
)

// The exit statuses are those of the Unix program diff.
const (
	statusDifferent    = 1
	statusIncomparable = 2
)

// differ compares two trees.
type differ struct {
	env                          *cluster.Environment
	numbers, acceptHiddenDigests bool
	showsValues                  bool
	output                       console.Format

	nodes              atomic.Int64 // compared so far
	different          int
	hasHiddenValues    bool
	unreadable, hidden wording.Paths
}

func newDiffCommand(env *cluster.Environment) *cobra.Command {
	d := &differ{env: env}
	c := &cobra.Command{
		Use:         "diff FIRST SECOND",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Compare the data of two clusters, or of a cluster and a file",
		Long: `Compare the data and ACLs of two trees, znode by znode. Values may be secret, so they
are shown only with --values.

Each argument is one of these:

  HOST:PORT[,HOST:PORT...][/PATH]   servers, which can run zabkeeper or ZooKeeper
  NAME[/PATH]                       a cluster in clusters.toml, with its own login
  /PATH                             a subtree of the usual cluster
  FILE                              an export, or any other file that 'import' reads

Between two clusters, a znode that differs is read again before it is reported. To compare
two servers of one cluster, give the address of one server in each argument. A comparison
with a file leaves out ephemeral znodes, /zookeeper and sequence counters. Comparing a
FILE with itself finds the mistakes in it, and needs no server.

Exit status: 0 if the trees are equal, 1 if they differ, 2 if they could not be compared
completely, and 3 if no server could be reached.`,
		Example: `  zabkeeper diff /app app.json
  zabkeeper diff staging/app production/app
  zabkeeper diff old:2181/app new:2181/app`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			return d.run(c.Context(), args)
		},
	}
	d.output.AddTo(c)
	c.Flags().BoolVar(&d.showsValues, "values", false, "show how the values differ")
	c.Flags().BoolVar(&d.numbers, "numbers", false, "also compare zxids, times and versions, which 'follow' copies")
	c.Flags().BoolVar(&d.acceptHiddenDigests, "accept-hidden-digests", false, "succeed although the digests in some ACLs cannot be compared")
	flagcheck.Declare(c, flagcheck.Address(func(l *flagcheck.Line) bool { return l.HasAddress(0) && l.HasAddress(1) }))
	return c
}

func (d *differ) run(ctx context.Context, args []string) error {
	compare := d.compareClusters
	if namesFile(args[0]) || namesFile(args[1]) {
		if d.numbers {
			return errors.New("--numbers needs two clusters, because a file has no zxids, times and versions")
		}
		compare = d.compareWithFile
	}
	err := compare(ctx, args)
	if d.acceptHiddenDigests && d.hidden.Len() > 0 {
		printWarnings(d.env.Stderr, []string{"did not compare the digests in the ACL of " + d.hidden.String()})
	}
	if d.hasHiddenValues {
		_, _ = fmt.Fprintln(d.env.Stderr, console.ValuesLeftOut)
	}
	var different error
	if d.different > 0 {
		different = fmt.Errorf("%d of %d nodes differ", d.different, d.nodes.Load())
	}
	if err := cmp.Or(cluster.ExplainTimeout(err), d.incomplete()); err != nil {
		return console.Exit(statusIncomparable, errors.Join(err, different))
	}
	if different != nil {
		return console.Exit(statusDifferent, different)
	}
	_, _ = fmt.Fprintf(d.env.Stderr, "%d nodes compared, no differences\n", d.nodes.Load())
	return nil
}

// find returns the cluster that one argument names.
func (d *differ) find(arg string) (*cluster.Cluster, error) {
	if cluster.IsNamed(arg) {
		return d.env.Cluster.FindNamed(arg)
	}
	return d.env.Cluster.Find(arg)
}

// findClusters returns the clusters that both arguments name. Two addresses share the flags for TLS, so one of them may
// do without it. A named cluster has its own settings.
func (d *differ) findClusters(ctx context.Context, args []string) (first, second *cluster.Cluster, err error) {
	if !cluster.IsNamed(args[0]) && !cluster.IsNamed(args[1]) {
		return findBoth(ctx, d.env, args, false)
	}
	if first, err = d.find(args[0]); err != nil {
		return nil, nil, err
	}
	second, err = d.find(args[1])
	return first, second, err
}

func (d *differ) connect(ctx context.Context, c *cluster.Cluster) (*client.Client, error) {
	zk, err := c.ConnectForTree(ctx, d.env.Stderr)
	if err != nil {
		return nil, withoutStatusDifferent(console.Exit(console.StatusNoServers, err))
	}
	return zk, nil
}

// withoutStatusDifferent keeps a failure, such as that of a login, from looking like a difference.
func withoutStatusDifferent(err error) error {
	if exit, ok := errors.AsType[*console.ExitError](err); ok && exit.Status == statusDifferent {
		return &console.ExitError{Status: statusIncomparable, Cause: exit.Cause}
	}
	return err
}

func (d *differ) compareClusters(ctx context.Context, args []string) error {
	first, second, err := d.findClusters(ctx, args)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	a, err := d.connect(ctx, first)
	if err != nil {
		return err
	}
	defer remote.Close(a)
	b, err := d.connect(ctx, second)
	if err != nil {
		return err
	}
	defer remote.Close(b)
	if err := checkTops(ctx, args, a, b); err != nil {
		return err
	}
	endProgress := console.ShowProgress(d.env.Stderr, func() string { return fmt.Sprintf("%d nodes compared", d.nodes.Load()) })
	defer endProgress()
	comparison := migration.Comparison{
		A:             a,
		B:             b,
		Numbers:       d.numbers,
		Compared:      func(n int) { d.nodes.Store(int64(n)) },
		Unreadable:    d.unreadable.Add,
		HiddenDigests: d.hidden.Add,
	}
	return comparison.Run(ctx, func(found migration.Difference) error { return d.print(found, true) })
}

// checkTops returns an error if the arguments are more likely mistyped than the names of missing subtrees.
func checkTops(ctx context.Context, args []string, sides ...*client.Client) error {
	missing := 0
	for i, zk := range sides {
		_, exists, err := zk.Exists(ctx, "/")
		switch {
		case exists, errors.Is(err, client.ErrNoAuth):
		case err != nil:
			return err
		case isFileName(args[i]):
			return neitherFileNorZnode(args[i])
		default:
			missing++
		}
	}
	if missing == len(sides) {
		return fmt.Errorf("nothing to compare: neither %s nor %s exists", args[0], args[1])
	}
	return nil
}

// incomplete returns nil if all znodes were compared.
func (d *differ) incomplete() error {
	var unreadable, hidden error
	if d.unreadable.Len() > 0 {
		unreadable = fmt.Errorf("the comparison is incomplete: no permission to read %s, and what is below", &d.unreadable)
	}
	if d.hidden.Len() > 0 && !d.acceptHiddenDigests {
		hidden = fmt.Errorf("the comparison is incomplete: the digests in the ACL of %s are hidden; "+
			"only a login with the permission ADMIN sees them; to compare without them, use --accept-hidden-digests", &d.hidden)
	}
	return errors.Join(unreadable, hidden)
}
