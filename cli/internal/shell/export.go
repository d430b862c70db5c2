package shell

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// exporter writes a subtree to standard output.
type exporter struct {
	env                        *cluster.Environment
	quiet, acceptHiddenDigests bool
	out                        *bufio.Writer
	origin                     string // the exported znode, as the servers know it
	nodes                      int    // written so far
}

func newExportCommand(env *cluster.Environment) *cobra.Command {
	e := &exporter{env: env}
	cmd := &cobra.Command{
		Use:         "export [HOST:PORT[,HOST:PORT...]][/PATH]",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Write a subtree to standard output, as JSON",
		Long: `Write the data, ACLs, TTLs and sequence counters of a subtree as JSON, one znode per
line, parents first. The paths are relative to PATH. The first line records PATH, and
'zabkeeper import' refuses such a file unless it is given a path too.

Ephemeral znodes, /zookeeper and quotas are left out. Containers become ordinary znodes.
Warnings name them all. ZooKeeper does not tell which znodes are containers or have a TTL,
so from there, both become ordinary znodes without a warning.

The first line announces the last, which is written only if the export is complete. If you
may not read a znode, or the servers hide the digests in an ACL from you, the exit status
is 1, and 'import' refuses the output. A filter must keep both lines, or drop both.

The output is not a snapshot: if znodes change while this runs, it may have the old data
of one and the new data of another. The command also works with ZooKeeper, so you can
copy a tree from one cluster to another.`,
		Example: `  zabkeeper export /app >app.json
  zabkeeper export old:2181/app | zabkeeper import new:2181/app`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return e.run(c, args) },
	}
	cmd.Flags().BoolVarP(&e.quiet, "quiet", "q", false, "print only errors on standard error, as for a nightly job")
	cmd.Flags().BoolVar(&e.acceptHiddenDigests, "accept-hidden-digests", false, "succeed although ACLs have an x in place of their digests")
	flagcheck.Declare(cmd, flagcheck.AddressAt(0))
	return cmd
}

func (e *exporter) run(c *cobra.Command, args []string) error {
	env := e.env
	zk, err := cluster.DialForTree(c.Context(), env, args)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer remote.Close(zk)
	e.origin = zk.Chroot()
	e.out = bufio.NewWriter(env.Stdout)
	defer e.out.Flush() //nolint:errcheck // only a failed export has output left here
	var denied wording.Paths
	gaps, err := subtree.ExportWithGaps(c.Context(), zk, "/", e.write, func(path string) {
		denied.Add(path)
		_, _ = fmt.Fprintf(env.Stderr, "%s: permission denied\n", wording.PrintableLine(path))
	})
	if e.nodes == 0 && errors.Is(err, client.ErrNoNode) {
		return console.Failed(errors.New("the node to export does not exist"))
	}
	if e.nodes == 0 && err == nil {
		return console.Failed(errors.New("the node to export is ephemeral, and belongs to its session"))
	}
	if err != nil {
		return console.Failed(fmt.Errorf("after %s: %w", wording.Plural(e.nodes, "node"), cluster.ExplainTimeout(err)))
	}
	failure := e.finish(&denied, gaps)
	if !e.quiet {
		if e.acceptHiddenDigests {
			printWarnings(env.Stderr, gaps.Digests)
		}
		printWarnings(env.Stderr, gaps.Ephemerals, gaps.Containers, gaps.Quotas)
		// Print the advice before the count, because scripts expect the count in the last line.
		if failure == nil {
			adviseOnRoot(env, c, args)
		}
		_, _ = fmt.Fprintln(env.Stderr, wording.Plural(e.nodes, "node"))
	}
	return console.Failed(failure)
}

func (e *exporter) write(n *subtree.Node) error {
	if e.nodes == 0 {
		if _, err := fmt.Fprintln(e.out, subtree.FirstLineOf(e.origin)); err != nil {
			return err
		}
	}
	e.nodes++
	return console.JSON.Write(e.out, n)
}

// finish writes the last line if the export is complete, and otherwise returns what it lacks.
func (e *exporter) finish(denied *wording.Paths, gaps subtree.Gaps) error {
	var lacks []error
	if denied.Len() > 0 {
		lacks = append(lacks, fmt.Errorf("the export is incomplete: %w", unreadableError(denied)))
	}
	if gaps.Digests != "" && !e.acceptHiddenDigests {
		lacks = append(lacks, fmt.Errorf("the export is incomplete: %s, or use --accept-hidden-digests", gaps.Digests))
	}
	if lacks == nil {
		_, _ = fmt.Fprintln(e.out, subtree.LastLine) // Flush returns the error
	}
	return errors.Join(append(lacks, e.out.Flush())...)
}

// adviseOnRoot prints the command that would import an exported subtree at its original path.
func adviseOnRoot(env *cluster.Environment, export *cobra.Command, args []string) {
	source, err := env.Cluster.Find(cluster.Address(args))
	if err != nil || source.Chroot == "" {
		return
	}
	_, _ = fmt.Fprintf(env.Stderr, "The paths are relative to %s. To put them there again, run: %s\n",
		wording.PrintableLine(source.Chroot), wording.PrintableLine(matchingImport(export, args)))
}

// matchingImport returns an import command line that connects in the same way as the given export command. It leaves out a
// slash at the end of the path, which only reads accept.
func matchingImport(export *cobra.Command, args []string) string {
	var command strings.Builder
	command.WriteString("zabkeeper import FILE")
	for _, flag := range []string{"cluster", "server", "ca", "cert", "key"} {
		if value := export.Flag(flag).Value.String(); value != "" {
			command.WriteString(" --" + flag + " " + usershell.Quote(value))
		}
	}
	if export.Flag("tls").Value.String() == "true" {
		command.WriteString(" --tls")
	}
	if export.Flag("auth").Value.String() != "" {
		command.WriteString(" --auth LOGIN") // the password must stay out of logs
	}
	if address := strings.TrimRight(cluster.Address(args), "/"); address != "" {
		command.WriteString(" " + usershell.Quote(address))
	}
	return command.String()
}
