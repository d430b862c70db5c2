package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/coordinate"
	"github.com/zabkeeper/zabkeeper/cli/internal/interrupt"
	"github.com/zabkeeper/zabkeeper/cli/internal/measure"
	"github.com/zabkeeper/zabkeeper/cli/internal/migrate"
	"github.com/zabkeeper/zabkeeper/cli/internal/operate"
	"github.com/zabkeeper/zabkeeper/cli/internal/serve"
	"github.com/zabkeeper/zabkeeper/cli/internal/service"
	"github.com/zabkeeper/zabkeeper/cli/internal/shell"
	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/system/product"
)

const operateGroup = "Operate a cluster:"

// groups has the commands in the order of the help text.
var groups = []struct {
	title    string
	commands func(*cluster.Environment) []*cobra.Command
}{
	{"Read and change the tree:", shell.Commands},
	{"Coordinate programs:", coordinate.Commands},
	{operateGroup, operate.Commands},
	{"Move from ZooKeeper:", migrate.Commands},
	{"Run servers:", serve.Commands},
	{"Measure and test:", measure.Commands},
}

// signalHandlingCommands decide for themselves what TERM and HUP do to their sessions.
var signalHandlingCommands = []string{"backup create", "bench", "chat", "elect", "follow", "lead", "lock", "migrate"}

// Execute runs a command line, given without the program's name, and returns
// the exit status: 0 for success, 1 if something failed, 2 for a mistake in the
// command line, 3 if no server could be reached.
func Execute(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	usershell.EnableEscapes(stdout)
	usershell.EnableEscapes(stderr)
	output := console.NewOutput(stdout)
	env := &cluster.Environment{
		Stdin: stdin, Stdout: output, Stderr: stderr, Cluster: &cluster.Flags{}}
	root := newRootCommand(env)
	words := shell.Arguments(root, shell.ZooKeeperFlags(root, args))
	root.PersistentPreRunE = func(c *cobra.Command, own []string) error {
		env.Cluster.ClosesOnSignal = !slices.Contains(signalHandlingCommands, nameOf(c)) || isList(c)
		return checkLine(env, c, own, words)
	}
	root.SetArgs(words)
	ran, err := root.ExecuteContextC(context.Background())
	interrupt.Checkpoint()
	if writeErr := output.Lost(); writeErr != nil && !service.OutlivedReader(&env.Streams, writeErr) {
		err = withLostOutput(err, writeErr)
	}
	// Check for an unknown subcommand here, because cobra does not check the arguments if --help or --version is given.
	if err == nil && (!ran.Runnable() || ran.HasSubCommands() && ran.ValidateArgs(ran.Flags().Args()) != nil) {
		if rest := ran.Flags().Args(); len(rest) > 0 && !hasCommand(ran, rest[0]) {
			err = unknownCommand(ran, rest)
		}
	}
	var failed *console.ExitError
	switch {
	case err == nil:
		return 0
	case !errors.As(err, &failed):
		err = explainMistake(err, ran, words)
		if odd := textfile.Oddity(strings.Join(args, " ")); odd != "" {
			err = fmt.Errorf("%w; the command line has %s", err, odd)
		}
		_, _ = fmt.Fprintf(env.Stderr, "zabkeeper: %s\nTry '%s --help'.\n",
			errorText(console.UsageMistake(ran, err)), ran.CommandPath())
		return console.StatusUsage
	case failed.Cause != nil:
		_, _ = fmt.Fprintf(env.Stderr, "zabkeeper: %s\n", errorText(failed.Cause))
	}
	return failed.Status
}

// flagError is a mistake in the flags of the command that cobra has chosen.
type flagError struct{ error }

// explainMistake returns the most helpful description of a mistake in a command line.
func explainMistake(err error, ran *cobra.Command, args []string) error {
	if equivalent := shell.Recursive(args); equivalent != "" && strings.HasPrefix(err.Error(), "unknown flag") {
		return fmt.Errorf("%w; did you mean 'zabkeeper %s'?", err, equivalent)
	}
	// The flags after an unknown subcommand are meant for that, so they are not the mistake.
	if before := ran.Flags().Args(); errors.As(err, new(flagError)) && ran.HasSubCommands() && len(before) > 0 &&
		ran.ValidateArgs(before) != nil && !hasCommand(ran, before[0]) {
		return unknownCommand(ran, before)
	}
	if name := withOneDash(args, ran.Flags()); name != "" && strings.HasPrefix(err.Error(), "unknown ") &&
		!strings.HasPrefix(err.Error(), "unknown flag --") {
		return fmt.Errorf("unknown flag -%s; did you mean --%[1]s?", name)
	}
	if errors.As(err, new(*pflag.NotExistError)) { // cobra reports flags before the command like this
		return fmt.Errorf("%w; put the flags of a command after its name", console.FlagMistake(err, ran.Flags()))
	}
	return err
}

// withOneDash returns the name of the first long flag that was written with one dash instead of two, as is usual for
// Java programs. It returns "" if there is none.
func withOneDash(args []string, flags *pflag.FlagSet) string {
	for _, arg := range args {
		if arg == "--" { // the remaining arguments belong to another program
			break
		}
		name, _, _ := strings.Cut(arg, "=")
		if name, dashed := strings.CutPrefix(name, "-"); dashed && len(name) > 1 && flags.Lookup(name) != nil {
			return name
		}
	}
	return ""
}

// errorText returns the text that commands print for an error. It escapes control characters, because the error may
// quote a client, a server or a file.
func errorText(err error) string { return wording.Printable(console.PlainWords(err)) }

func hasCommand(c *cobra.Command, name string) bool {
	return slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool { return sub.Name() == name || sub.HasAlias(name) })
}

// withLostOutput returns the error to report for a command whose output could not be written. The argument 'err' is the
// command's own result, which may be nil, and writeErr is the error of the failed write.
func withLostOutput(err, writeErr error) error {
	failed, ok := errors.AsType[*console.ExitError](err)
	if !ok || failed.Status == 0 {
		failed = &console.ExitError{Status: console.StatusFailed}
	}
	cause := fmt.Errorf("the output is incomplete: %w", writeErr)
	if failed.Cause != nil && !errors.Is(failed.Cause, writeErr) {
		cause = fmt.Errorf("%w; %w", failed.Cause, cause)
	}
	return &console.ExitError{Status: failed.Status, Cause: cause}
}

func newRootCommand(env *cluster.Environment) *cobra.Command {
	root := &cobra.Command{
		Use:   "zabkeeper",
		Short: "A coordination service that speaks ZooKeeper's protocol",
		Long: `zabkeeper replaces Apache ZooKeeper with one static binary. Its servers elect a
leader with the bully algorithm and replicate a tree of znodes with Zab. Every
ZooKeeper client works with it.

Exit status: 0 for success, 1 if something failed, 2 for a mistake in the command
line, 3 if no server could be reached. lock and elect have their own.`,
		SilenceErrors:    true,
		SilenceUsage:     true,
		TraverseChildren: true, // flags that name the cluster may come before the command
		Version:          product.Version,
	}
	root.SetIn(env.Stdin)
	root.SetOut(env.Stdout)
	root.SetErr(env.Stderr)
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return flagError{console.FlagMistake(err, c.Flags())} })
	cluster.SummarizeFlags(root)
	env.Cluster.AddTo(root)
	for _, g := range groups {
		root.AddGroup(&cobra.Group{ID: g.title, Title: g.title})
		for _, c := range g.commands(env) {
			c.GroupID = g.title
			if c.Name() == "elect-leader" { // the only command of the shell's that is not about the tree
				c.GroupID = operateGroup
			}
			if c.Name() == "config" {
				c.AddCommand(operate.ConfigShow(env))
			}
			root.AddCommand(c)
		}
	}
	console.AcceptDays(root)
	putUsageFirst(root)
	setHelp(root)
	root.AddCommand(newManualCommand(env), newVersionCommand(env),
		&cobra.Command{Use: "clusters", Short: "How commands find their servers", Long: cluster.Help()})
	root.InitDefaultCompletionCmd()
	refuseUnknownCommands(root)
	return root
}

// refuseUnknownCommands keeps cobra from answering a mistyped subcommand with the help text and status 0.
func refuseUnknownCommands(c *cobra.Command) {
	if c.HasSubCommands() && (!c.Runnable() || !c.HasParent()) { // the root, or a mere group of commands
		c.Args = unknownCommand
		c.RunE = func(c *cobra.Command, _ []string) error { return c.Help() }
	}
	for _, sub := range c.Commands() {
		refuseUnknownCommands(sub)
	}
}

// serviceWords has advice for the commands that people know from zkServer.sh.
var serviceWords = map[string]string{
	"start":   "run a server with 'zabkeeper serve', or the service with 'systemctl start zabkeeper'",
	"stop":    "stop a server with Ctrl-C or kill, or the service with 'systemctl stop zabkeeper'",
	"restart": "restart the service with 'systemctl restart zabkeeper'",
}

// unknownCommand is the argument check for a command that only has subcommands. Any argument that is left must be an
// unknown subcommand, so it returns an error with a suggestion.
func unknownCommand(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if slices.Contains(operate.Words, args[0]) {
		return fmt.Errorf("unknown command %q; did you mean 'zabkeeper word %[1]s'?", args[0])
	}
	if advice := serviceWords[args[0]]; advice != "" && !c.HasParent() {
		return fmt.Errorf("unknown command %q; %s", args[0], advice)
	}
	if advice := shell.Habit(args[0]); advice != "" && !c.HasParent() {
		return fmt.Errorf("unknown command %q%s", args[0], advice)
	}
	if own := shell.Command(args[0]); own != "" && !c.HasParent() {
		if !slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool {
			return sub.Name() == own && sub.GroupID == groups[0].title
		}) {
			own = "cli " + own
		}
		return fmt.Errorf("unknown command %q; did you mean 'zabkeeper %s'?", args[0], own)
	}
	var names []string
	for _, sub := range c.Commands() {
		names = append(names, sub.Name())
	}
	return fmt.Errorf("unknown command %q%s", args[0], console.DidYouMean(args[0], names))
}
