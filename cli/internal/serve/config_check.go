package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/staging"
	"github.com/zabkeeper/zabkeeper/server"
	"github.com/zabkeeper/zabkeeper/server/launch"
)

const startingPointFormat = `Data directory: %s
Found there:    %s
Client login:   %s
`

// comparedFormat is a line of the output that packaging/check-service parses.
const comparedFormat = "Compared with:  ZooKeeper's process %d\n"

func newConfigCommand(env *cluster.Environment) *cobra.Command {
	c := &cobra.Command{
		Use:     "config",
		Short:   "Check a configuration, or show the settings in force",
		Example: "  zabkeeper config check --config server.toml",
	}
	var f server.Flags
	var output console.Format
	var options server.CheckOptions
	var running, staged string
	check := &cobra.Command{
		Use:   "check",
		Short: "Find all mistakes in a node table, settings or zoo.cfg",
		Long: `Report all mistakes at once, each with its file, line and value, and how to correct it.
Then open the certificates, and try the directories and addresses. Run it as the server's
user on the server's machine. Elsewhere, as in CI, use --text-only, which needs neither
the server's number nor its keys, certificates and JAAS file.

If the data directory has ZooKeeper's data, also rehearse the replacement in a scratch
directory, and say which clients the server would reject while a ZooKeeper leads.

Before an upgrade, run the new program's check with the server's files and flags; it takes
those of 'serve'. Read its warnings too: they name the settings that may need an upgrade
step, and leave the exit status at 0.

With --staged, check new files before you install them. A file in that folder takes the
place of the one with the same name in the folder of --config, --zoocfg or --nodes.

Exit status: 0 if a server would start with this configuration and no client would lose
its session, 2 if not.`,
		Example: `  zabkeeper config check --nodes nodes.txt [--id 1] [--config server.toml]
  zabkeeper config check --zoocfg zoo.cfg
  zabkeeper config check --config /etc/zabkeeper/server.toml --staged new
  zabkeeper config check --nodes nodes.txt --server 10.0.0.1:2181   also what it changes in this cluster`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 || f.Nodes == "" && f.Settings == "" && f.ZooCfg == "" && f.Data == "" && f.Join == "" {
				return errors.New("give a file to check, and say what it is: --nodes FILE, --config FILE or --zoocfg FILE")
			}
			f.IDSet = cmd.Flags().Changed("id")
			if cmd.Flags().Changed("staged") {
				var err error
				if options.Staged, err = stage(f, staged); err != nil {
					return err
				}
			}
			found, err := launch.Check(cmd.Context(), f, options, env.Stderr)
			if running != "" && err == nil {
				self, askErr := askRunning(cmd.Context(), env, running)
				if askErr != nil {
					return console.Exit(console.StatusFailed, askErr)
				}
				found.Warnings = append(found.Warnings, server.PreviewMembershipChange(found.Table, self)...)
			}
			if output != console.Text {
				return printChecked(env, output, found, err)
			}
			for _, w := range found.Warnings {
				_, _ = fmt.Fprintln(env.Stderr, "warning:", w)
			}
			// Print the mistakes without a prefix, so that editors can jump to their lines.
			if mistakes, ok := errors.AsType[config.Problems](err); ok {
				_, _ = fmt.Fprintln(env.Stderr, mistakes)
				return console.Exit(console.StatusUsage, nil)
			}
			if err != nil {
				return console.Exit(console.StatusUsage, err)
			}
			// This goes to standard error, because scripts compare standard output.
			if s := found.Start; s != nil {
				_, _ = fmt.Fprintf(env.Stderr, startingPointFormat, s.Directory, s.Data, s.Login)
			}
			if found.ZooKeeper != nil {
				_, _ = fmt.Fprintf(env.Stderr, comparedFormat, found.ZooKeeper.ID)
			}
			servers := wording.Plural(len(found.Table.Rows), "server")
			_, err = fmt.Fprintf(env.Stdout, "OK: %s\n%s", servers, found.Summary)
			return err
		},
	}
	check.Flags().Uint32Var(&f.ID, "id", 0, "number of the server to check")
	check.Flags().StringVar(&f.Nodes, "nodes", "", "node table")
	check.Flags().StringVar(&f.Settings, "config", "", "settings in TOML")
	check.Flags().StringVar(&f.ZooCfg, "zoocfg", "", "ZooKeeper configuration")
	check.Flags().StringVar(&f.Data, "data", "", "the directory that the server gets with --data")
	cluster.AddTLSDirectory(check, &f.TLS, "the directory that the server gets with --tls-dir")
	check.Flags().StringVar(&f.TLS, "tls", "", "the directory or secret that the server gets with --tls")
	check.Flags().BoolVar(&f.AllAddresses, "all-addresses", false, "the server gets --all-addresses")
	check.Flags().StringVar(&staged, "staged", "", "check the files in this `folder` as if they were installed beside the settings")
	check.Flags().BoolVar(&options.TextOnly, "text-only", false, "only check the text of the files, for a server on another machine")
	check.Flags().StringVar(&running, "server", "", "HOST:PORT of a running server: compare the servers with the members of its cluster")
	check.Flags().BoolVar(&f.OneByOne, "one-by-one", true, "with --zoocfg: the other ZooKeepers keep running while this one is replaced")
	check.Flags().BoolVar(&options.ClientsKnowAll, "clients-know-all-servers", false,
		"with --zoocfg: confirm that clients which this server rejects can connect to the other servers")
	output.AddTo(check)
	acceptServerFlags(check, &f)
	c.AddCommand(check)
	flagcheck.Declare(check,
		flagcheck.Without("zoocfg").Ignores("one-by-one clients-know-all-servers"),
		flagcheck.Without("server").Ignores("cluster ca cert key"),
		flagcheck.When("on a node table alone; add --id", checksOnlyTable).Ignores("tls tls-dir zoocfg all-addresses"),
		flagcheck.Inherits("cluster tls ca cert key"),
	)
	return c
}

// acceptServerFlags lets a check take a server's command line as it is. Its help lists only the flags that it describes itself.
func acceptServerFlags(check *cobra.Command, f *server.Flags) {
	var serve cobra.Command
	addServerFlags(&serve, f)
	serve.Flags().VisitAll(func(flag *pflag.Flag) { flag.Hidden = true })
	check.Flags().AddFlagSet(serve.Flags())
}

// stage returns the folder whose files a check reads in place of the installed ones.
func stage(f server.Flags, folder string) (*staging.Folder, error) {
	installed := cmp.Or(f.Settings, f.ZooCfg, f.Nodes)
	if installed == "" || folder == "" {
		return nil, errors.New("--staged needs a folder, and the installed path of the settings in --config, --zoocfg or --nodes")
	}
	staged, err := staging.New(folder, filepath.Dir(installed))
	if err != nil {
		return nil, fmt.Errorf("--staged: %w", err)
	}
	return staged, nil
}

func checksOnlyTable(l *flagcheck.Line) bool {
	return l.Has("nodes") && !l.Has("id", "config", "data")
}

// askRunning queries the server that --server names. It uses the certificates in the environment only if the port needs
// them, because they may be meant for another cluster.
func askRunning(ctx context.Context, env *cluster.Environment, address string) (*remote.Self, error) {
	self, askErr := remote.AskSelf(ctx, address)
	if !remote.Mute(askErr) {
		return self, askErr
	}
	// The server accepted the connection, but its reply timed out. A port that waits for TLS does that.
	c, err := env.Cluster.Find(address)
	if err != nil {
		return nil, err
	}
	if c.Dialer == nil {
		return nil, fmt.Errorf("%s does not answer; if clients need TLS there, set $ZABKEEPER_CA and $ZABKEEPER_CERT", address)
	}
	return c.Asker().Self(ctx, address)
}

func printChecked(env *cluster.Environment, output console.Format, found launch.Findings, err error) error {
	checked := map[string]any{"ok": err == nil, "warnings": append(config.Problems{}, found.Warnings...),
		"mistakes": append(config.Problems{}, server.ProblemsIn(err)...)}
	if err == nil {
		checked["servers"] = len(found.Table.Rows)
	}
	if found.Start != nil {
		checked["start"] = found.Start
	}
	if writeErr := output.Write(env.Stdout, checked); writeErr != nil || err == nil {
		return writeErr
	}
	return console.Exit(console.StatusUsage, nil)
}
