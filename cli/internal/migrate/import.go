package migrate

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/storage/zkfiles"
)

// exportFlags are the flags that only an import of an export reads.
const exportFlags = "replace prune atomic accept-hidden-digests counter-steps"

// extraCounterSteps lets an import raise sequence counters by 10,000,000 in all, which takes about a minute. That is too
// long for a library's default, but better than a refusal.
const extraCounterSteps = 9_000_000

// guessedStepsMax is how many steps for counters an import takes without being asked, if only names suggest them.
const guessedStepsMax = 2000

// importer imports a file that 'zabkeeper export' has written.
type importer struct {
	subtree.Import
	env                             *cluster.Environment
	counterSteps                    int64
	created, changed, kept, deleted int
}

func newImportCommand(env *cluster.Environment) *cobra.Command {
	im := &importer{Root: "/", InheritACLs: true, Strict: true, env: env}
	im.Counters.ExtraSteps = extraCounterSteps
	var from migration.Files
	var sourceLogins []string
	c := &cobra.Command{
		Use:         "import [DIRECTORY | OLD:PORT | FILE] [HOST:PORT[,HOST:PORT...]][/PATH]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Import ZooKeeper's files, a running server's tree, or an export",
		Long: `With a DIRECTORY, import the data directory of a stopped ZooKeeper server into an empty
cluster: znodes with their zxids, versions and times, ACLs, and sessions with their
ephemeral znodes. Clients reconnect with their sessions and continue. Use the directory of
the server with the highest zxid. If that server has a dataLogDir, add it with --logs.

With two addresses, copy the tree of a running ZooKeeper, ClickHouse Keeper or zabkeeper into
an empty cluster, with zxids, versions, times, ACLs and sequence counters, but without
sessions. Stop the old cluster's clients first: the import fails if a znode changes.

Otherwise read an export from FILE or standard input, and create its znodes at PATH,
whose parent must exist. The whole input is checked first: a mistake, or an export that was
cut off, changes nothing. Znodes that exist with other data are listed and stay as they are,
unless you use --replace. Existing znodes keep their ACLs. Sequential creates go on where
the original's would. If an import is interrupted, run it again to continue. An export
from below the root needs a PATH or a chroot; to import it at the root, write /.

With --replace or --prune, all changes are one transaction if they fit into one, and it
fails if another client changes the znodes in the meantime.

Convert other JSON first. Each line is one znode, with a path relative to PATH, and
parents come first: {"path":"/"} and then, for example, {"path":"/name","text":"value"}.`,
		Example: `  zabkeeper import /var/lib/zookeeper localhost:2181
  zabkeeper import old:2181 localhost:2181
  zabkeeper export old:2181 | zabkeeper import new:2181
  zabkeeper import export.json localhost:2181/app
  zabkeeper import --replace --prune --atomic app.json /app`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			kind := kindOfImport(args, from.Logs)
			if kind == fromServer {
				return serverImport{env: env, logins: sourceLogins, dryRun: im.DryRun}.run(c, args)
			}
			if len(sourceLogins) > 0 {
				return errors.New("--source-auth needs two addresses: the old cluster, and then the new one")
			}
			if kind == fromDirectory {
				from.Data = args[0]
				return importZooKeeper(c.Context(), env, from, args[1:], im.DryRun)
			}
			return im.run(c, args)
		},
	}
	c.Flags().StringVar(&from.Logs, "logs", "", "ZooKeeper's dataLogDir, if it is not DIRECTORY")
	c.Flags().BoolVar(&from.Incomplete, "incomplete", false, "import DIRECTORY even if its last transactions are missing")
	c.Flags().StringArrayVar(&sourceLogins, "source-auth", nil, "log in at OLD with this `SCHEME:CREDENTIALS`, because --auth is only for the new cluster; can be repeated")
	c.Flags().BoolVar(&im.Replace, "replace", false, "overwrite znodes that have other data")
	c.Flags().BoolVar(&im.Prune, "prune", false, "delete the znodes below PATH that the export lacks, except ephemeral ones and their parents")
	c.Flags().BoolVar(&im.Atomic, "atomic", false, "change nothing unless all changes fit into one transaction")
	c.Flags().BoolVar(&im.AcceptHiddenDigests, "accept-hidden-digests", false, "import ACLs that have an x in place of their digests, which locks those users out")
	c.Flags().Int64Var(&im.counterSteps, "counter-steps", 0,
		"raise the sequence counters by at most this much in all; 0 leaves them as they are "+
			"(default: 10000000, and 100 for each sequential znode, but only 2000 for counters that are guessed from names)")
	c.Flags().BoolVar(&im.DryRun, "dry-run", false, "check everything and print what would be done, but do nothing")
	flagcheck.Declare(c,
		flagcheck.Address(importHasAddress),
		flagcheck.When("on an import of ZooKeeper's files", importsExistingDirectory).Ignores(exportFlags),
		flagcheck.When("on an import of an export", imports(fromExport)).Ignores("logs incomplete"),
	)
	return c
}

func imports(kind importKind) func(*flagcheck.Line) bool {
	return func(l *flagcheck.Line) bool { return kindOfImport(l.Args, l.Value("logs")) == kind }
}

// importsExistingDirectory leaves out a source that does not exist, which may as well be a mistyped export.
func importsExistingDirectory(l *flagcheck.Line) bool {
	_, err := os.Stat(cluster.Address(l.Args))
	return err == nil && imports(fromDirectory)(l)
}

func importHasAddress(l *flagcheck.Line) bool {
	if len(l.Args) == 1 && imports(fromExport)(l) && !namesExport(l.Args) { // from standard input
		return l.HasAddress(0)
	}
	return l.HasAddress(1)
}

func (im *importer) run(c *cobra.Command, args []string) error {
	ctx := c.Context()
	if im.counterSteps < 0 {
		return errors.New("--counter-steps cannot be negative")
	}
	if c.Flags().Changed("counter-steps") {
		im.Counters.StepsMax = cmp.Or(im.counterSteps, -1)
	} else {
		im.Counters.GuessedStepsMax = guessedStepsMax
	}
	allArgs := args
	in, args, err := openExport(im.env, args)
	if err != nil {
		return err
	}
	defer in.Close() //nolint:errcheck // it was only read
	address := cmp.Or(cluster.Address(args), c.Flag("server").Value.String())
	if im.Prune && !namesSubtree(address) {
		return errors.New("--prune needs the path of a subtree on the command line, and that cannot be the root")
	}
	im.InputIsWhole = isRegularFile(in)
	nodes := bufio.NewReader(in)
	if _, err := nodes.Peek(1); errors.Is(err, io.EOF) {
		return console.Failed(nothingToImport(in, args))
	}
	target, err := im.env.Cluster.Find(cluster.Address(args))
	if err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	if _, path := connectstring.Split(address); target.Chroot == "" && path == "" {
		file := allArgs[:len(allArgs)-len(args)]
		im.CheckOrigin = func(origin string) error { return askForTarget(c, file, cluster.Address(args), origin) }
	}
	if im.Client, err = target.ConnectForTree(ctx, im.env.Stderr); err != nil {
		return console.Exit(console.StatusNoServers, err)
	}
	defer remote.Close(im.Client)
	if im.DryRun {
		return im.importAll(ctx, nodes)
	}
	if im.hasLogin(ctx, target) {
		// If a signal ends the import, the temporary ACL entries for this login stay in place. The next run needs them
		// in order to continue, and removes them when it is done.
		release := interrupt.Announce(im.env.Stderr, "interrupted; run the import again with the same login to continue\n"+
			"until then, protected parents may have an extra ACL entry for this login")
		defer release()
		return im.importAll(ctx, nodes)
	}
	ctx, release := interrupt.Catch(ctx, im.env.Stderr)
	err = im.importAll(ctx, interrupt.Reader(ctx, nodes))
	if signal := release(); signal != nil {
		_, _ = fmt.Fprintln(im.env.Stderr, "interrupted; these numbers may lack the last transaction\n"+
			"run the import again to continue; below protected parents, that takes their owner's login (--auth)")
		interrupt.Exit(signal)
	}
	return err
}

// hasLogin reports whether the session has an identity that a rerun of the same command would have too. Only the
// servers know whether a client certificate counts as such an identity.
func (im *importer) hasLogin(ctx context.Context, target *cluster.Cluster) bool {
	if target.LogsIn() {
		return true
	}
	if target.Dialer == nil {
		return false
	}
	// If the servers do not reply, assume no login. That is the safe choice, because an import without a login removes
	// its temporary ACL entries when a signal interrupts it.
	if extensions, _ := im.Client.Extensions(ctx); extensions == 0 {
		// The server may be a ZooKeeper before 3.7, which would close the connection on a WhoAmI request.
		return false
	}
	ids, _ := im.Client.WhoAmI(ctx)
	return slices.ContainsFunc(ids, func(id client.ID) bool { return id.Scheme == "x509" })
}

// namesSubtree reports whether an address has a path. A chroot from the environment or from clusters.toml does not count
// for --prune, because that is the root of what its user sees.
func namesSubtree(address string) bool {
	_, path := connectstring.Split(address)
	return strings.Trim(path, "/") != ""
}

func (im *importer) importAll(ctx context.Context, nodes io.Reader) error {
	im.Announce = func(message string) { printWarnings(im.env.Stderr, []string{message}) }
	im.Counters.Announce = im.Announce
	plan, err := im.Plan(ctx, textfile.NewStrictReader(nodes))
	if err == nil {
		err = im.apply(ctx, plan)
	}
	finishErr := im.Finish(ctx)
	interrupt.Checkpoint()
	if finishErr != nil {
		im.Announce(finishErr.Error())
		err = cmp.Or(err, errors.New("not all ACLs are set; run the command again"))
	}
	var failures []error
	if plan != nil {
		printWarnings(im.env.Stderr, im.Warnings())
		summary := im.summary()
		if im.DryRun && err == nil {
			summary += im.printOutlook(plan.Outlook())
		}
		_, _ = fmt.Fprintln(im.env.Stderr, summary)
		if refused := im.Incomplete(); refused != nil {
			failures = append(failures, fmt.Errorf("the import is incomplete: %w; log in with --auth, and run it again", refused))
		}
	}
	// The error may quote the input, so unprintable characters must be escaped.
	if err != nil {
		failures = append(failures, errors.New(wording.PrintableLine(console.PlainWords(cluster.ExplainTimeout(err)))))
	}
	return console.Failed(errors.Join(failures...))
}

// printOutlook prints the rest of a dry run, and returns the end of its summary.
func (im *importer) printOutlook(outlook subtree.Outlook) string {
	for _, c := range outlook.Counters {
		_, _ = fmt.Fprintln(im.env.Stdout, c)
	}
	for _, message := range outlook.Quotas {
		_, _ = fmt.Fprintln(im.env.Stderr, message)
	}
	return wording.CounterSteps(outlook.Steps())
}

func (im *importer) summary() string {
	format, pruned := "%d created, %d changed, %d different and kept", ", %d deleted"
	if im.DryRun {
		format, pruned = "would create %d, change %d, and keep %d that are different", "; would delete %d"
	}
	text := fmt.Sprintf(format, im.created, im.changed, im.kept)
	if im.Prune {
		text += fmt.Sprintf(pruned, im.deleted)
	}
	return text
}

// openExport opens the export file that the arguments name, or else standard input. It also returns the remaining
// arguments.
func openExport(env *cluster.Environment, args []string) (io.ReadCloser, []string, error) {
	if namesExport(args) {
		f, err := os.Open(args[0])
		return f, args[1:], err
	}
	if _, typing := console.Terminal(env.Stdin); typing {
		return nil, nil, errors.New("name the file with the export, or ZooKeeper's data directory, or the old and the new cluster")
	}
	return standardInput{env.Stdin}, args, nil
}

// standardInput is an input that stays open.
type standardInput struct{ io.Reader }

func (standardInput) Close() error { return nil }

// isRegularFile reports whether an input is a file, and not a pipe whose writer may have failed.
func isRegularFile(in io.Reader) bool {
	if standard, ok := in.(standardInput); ok {
		in = standard.Reader
	}
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// nothingToImport explains an empty input. An export has at least one node, so either the export has failed, or the
// argument that was taken for the target is a mistyped file.
func nothingToImport(in io.Reader, target []string) error {
	if _, isStandard := in.(standardInput); !isStandard || len(target) == 0 {
		return errors.New("nothing to import: the input is empty")
	}
	name := target[0]
	if cluster.NamesServer(name) {
		return fmt.Errorf("nothing to import: the input is empty; to copy from %s, name both clusters: zabkeeper import %[1]s NEW:PORT", name)
	}
	switch info, err := os.Stat(name); {
	case err == nil && info.IsDir():
		_, err = zkfiles.Find(name, "")
		return fmt.Errorf("nothing to import: the input is empty, and %s", whyNoZooKeeperData(name, err))
	case err == nil:
		return fmt.Errorf("nothing to import: the input is empty, and %s is not a regular file; to read it, write: zabkeeper import <%[1]s", name)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("nothing to import: the input is empty, and you may not read %s", name)
	}
	return fmt.Errorf("nothing to import: there is no file or directory %s, and the input is empty", name)
}

// whyNoZooKeeperData describes a directory for which zkfiles.Find has returned err.
func whyNoZooKeeperData(directory string, err error) string {
	if errors.Is(err, fs.ErrPermission) {
		return "you may not read the directory " + directory
	}
	return "the directory " + directory + " contains no ZooKeeper data; to store ordinary files, use 'zabkeeper put --file'"
}

// apply lists the znodes that keep their different data. It then makes the changes, and prints each after making it.
func (im *importer) apply(ctx context.Context, plan *subtree.Plan) error {
	out := interrupt.Writer(ctx, im.env.Stdout)
	// Package cli reports a failed write, which must not stop the changes halfway.
	report := func(verb string, c *subtree.Change) { _, _ = fmt.Fprintln(out, verb, wording.PrintableLine(c.Path)) }
	if !im.Replace && plan.HasUpdates() {
		err := plan.Changes(func(changes []*subtree.Change) error {
			for _, c := range changes {
				if !c.Create && !c.Delete {
					im.kept++
					report("differs", c)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return plan.Apply(ctx, func(c *subtree.Change) {
		switch {
		case c.Create:
			im.created++
			if im.DryRun { // otherwise the usual case is only counted
				report("create", c)
			}
		case c.Delete:
			im.deleted++
			report("delete", c)
		default:
			im.changed++
			report("change", c)
		}
	})
}
