package shell

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/treesession"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

func newExportCommand(env *cluster.Environment) *cobra.Command {
	var quiet bool
	cmd := &cobra.Command{
		Use:   "export [HOST:PORT[,HOST:PORT...]][/PATH]",
		Short: "Write a subtree to standard output, as JSON",
		Long: `Write the data and ACLs of a subtree as JSON, one znode per line, parents first.
The paths are relative to PATH, so give 'zabkeeper import' that PATH too.
Ephemeral znodes and /zookeeper are left out. Containers and
znodes with a TTL become ordinary znodes. If you may not read a znode, its path is printed
on standard error, and the exit status is 1.

The output is not a snapshot: if znodes change while this runs, it may have the old data
of one and the new data of another. The command also works with ZooKeeper, so you can
copy a tree from one cluster to another.`,
		Example: `  zabkeeper export /app >app.json
  zabkeeper export old:2181/app | zabkeeper import new:2181/app`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error { return runExport(env, c, args, quiet) },
	}
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "print only errors on standard error, as for a nightly job")
	flagcheck.Declare(cmd, flagcheck.AddressAt(0))
	return cmd
}

func runExport(env *cluster.Environment, c *cobra.Command, args []string, quiet bool) error {
	zk, err := treesession.Dial(c.Context(), env, args)
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer cluster.Close(zk)
	nodes := 0
	var denied wording.Paths
	enc := json.NewEncoder(newScreen(env.Stdout))
	enc.SetEscapeHTML(false)
	gaps, err := subtree.ExportWithGaps(c.Context(), zk, "/", func(n *subtree.Node) error {
		nodes++
		return enc.Encode(n)
	}, func(path string) {
		denied.Add(path)
		_, _ = fmt.Fprintf(env.Stderr, "%s: permission denied\n", wording.PrintableLine(path))
	})
	if errors.Is(err, client.ErrNoNode) && nodes == 0 {
		return console.Failed(errors.New("the node to export does not exist"))
	}
	if err != nil {
		return console.Failed(fmt.Errorf("after %s: %w", console.Plural(nodes, "node"), treesession.Explain(err)))
	}
	// Print this warning even with --quiet, because a nightly job must learn that its files are useless.
	printWarnings(env.Stderr, gaps.Digests)
	if !quiet {
		printWarnings(env.Stderr, gaps.Counters, gaps.Ephemerals)
		// Print the advice before the count, because scripts expect the count in the last line.
		adviseOnRoot(env, c, args)
		_, _ = fmt.Fprintln(env.Stderr, console.Plural(nodes, "node"))
	}
	if denied.Len() > 0 {
		return console.Failed(fmt.Errorf("the export is incomplete: %w", unreadableError(&denied)))
	}
	return nil
}

// adviseOnRoot prints the command that would import an exported subtree at its original path. The exported file cannot
// record that path, because 'zabkeeper import' of earlier releases refuses unknown fields.
func adviseOnRoot(env *cluster.Environment, export *cobra.Command, args []string) {
	source, err := env.Cluster.Find(cluster.Address(args))
	if err != nil || source.Chroot == "" {
		return
	}
	_, _ = fmt.Fprintf(env.Stderr, "The paths are relative to %s. To put them there again, run: %s\n",
		wording.PrintableLine(source.Chroot), wording.PrintableLine(matchingImport(export, args)))
}

// matchingImport returns an import command line that connects in the same way as the given export command.
func matchingImport(export *cobra.Command, args []string) string {
	command := "zabkeeper import FILE"
	for _, flag := range []string{"cluster", "server", "ca", "cert", "key"} {
		if value := export.Flag(flag).Value.String(); value != "" {
			command += " --" + flag + " " + quoteForSh(value)
		}
	}
	if export.Flag("tls").Value.String() == "true" {
		command += " --tls"
	}
	if export.Flag("auth").Value.String() != "" {
		command += " --auth LOGIN" // the password must stay out of logs
	}
	if address := cluster.Address(args); address != "" {
		command += " " + quoteForSh(address)
	}
	return command
}

var plainShWord = regexp.MustCompile(`^[\w/:,.-]+$`)

// quoteForSh quotes a word for the user's shell, which has more special characters than ours.
func quoteForSh(word string) string {
	if plainShWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
