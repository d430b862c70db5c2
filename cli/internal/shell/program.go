package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/cli/internal/usershell"
	"github.com/zabkeeper/zabkeeper/client"
)

// Commands returns the commands that this package adds to zabkeeper. They are 'cli', which runs the whole shell,
// 'export', and a top-level command for each of the shell's most common commands.
func Commands(env *cluster.Environment) []*cobra.Command {
	all := []*cobra.Command{shellCommand(newShell(env)), newExportCommand(env)}
	for _, c := range commands() {
		if c.topLevel {
			all = append(all, topLevelCommand(newShell(env), c))
		}
	}
	return env.Connecting(all...)
}

// Command returns the shell's own name for a command. The given name may also be one that similar programs use. It
// returns "" if the name is unknown.
func Command(name string) string {
	if c := commandNamed(name); c != nil {
		return c.name
	}
	return otherToolsNames[name]
}

// IsTopLevel reports whether the shell's command with this name is also a command of zabkeeper itself.
func IsTopLevel(name string) bool {
	c := commandNamed(name)
	return c != nil && c.topLevel
}

// IsLink reports whether the command 'cli' runs as zkCli.sh.
func IsLink(cli *cobra.Command) bool { return cli.Flags().Changed(linkFlag) }

// Recursive returns "deleteall" if a command line has the command 'delete', or a synonym, with a flag such as -r.
// Otherwise it returns "".
func Recursive(args []string) string {
	flag := slices.ContainsFunc(args, func(a string) bool { return slices.Contains([]string{"-r", "-R", "-rf", "-fr", "--recursive"}, a) })
	if flag && slices.ContainsFunc(args, func(a string) bool { return Command(a) == "delete" }) {
		return "deleteall"
	}
	return ""
}

// Arguments prepares a command line for cobra: it protects numbers such as -1 in the arguments of
// this package's commands from being read as flags.
func Arguments(root *cobra.Command, args []string) []string {
	found, _, err := root.Find(args)
	if err != nil {
		return args
	}
	if !IsTopLevel(found.Name()) || found.Parent() != root {
		return args
	}
	return protectNumbers(args)
}

func (sh *shell) addTimeout(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&sh.timeout, "timeout", 10*time.Second,
		"how long to wait for a connection, and for each answer; 0 or less for no limit. "+
			"If you give a time above 0, the command also waits for a server that is still starting")
}

// handleTimeout decides whether to wait for servers that are still starting. Only a --timeout that the user has typed does
// that, so that a wrong address fails at once by default. The link zkCli.sh has -waitforconnection instead.
func (sh *shell) handleTimeout(cmd *cobra.Command) {
	sh.awaitsStart = cmd.Flags().Changed("timeout") && sh.timeout > 0 && !sh.link.active
}

func shellCommand(sh *shell) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "cli [HOST PORT | HOST:PORT[,HOST:PORT...][/CHROOT]] [COMMAND [ARGUMENT...]]",
		Aliases: []string{"shell"},
		Short:   "Run commands at a prompt, from a script, or one at a time",
		Long: `Connect to a zabkeeper or ZooKeeper cluster and run commands: the one among the
arguments, those piped in, or those typed at the prompt. 'zabkeeper cli help'
lists them.

Exit status: 0 if every command succeeded, 1 if one failed, 2 for a mistake in the
command line, 3 if no server could be reached.`,
		Example: `  zabkeeper cli
  zabkeeper cli 127.0.0.1 2181 < input.txt
  zabkeeper cli localhost:2181 sync /a
  zabkeeper cli n1:2181,n2:2181,n3:2181/app < script.txt`,
		RunE: func(cmd *cobra.Command, args []string) error {
			address, words, err := sh.addressFirst(cmd, args)
			if err != nil {
				return err
			}
			if err := sh.checkOwnFlags(cmd, words); err != nil {
				return err
			}
			if err := sh.checkTolerated(words); err != nil {
				return err
			}
			if err := sh.useZooKeepersSettings(); err != nil {
				return console.Exit(console.StatusUsage, err)
			}
			if sh.cluster, err = sh.flags.Find(address); err != nil {
				return err
			}
			sh.flags.AcceptsRootChroot = sh.link.active
			sh.emptyCluster, sh.emptyChroot = sh.flags.EmptyName(""), sh.flags.EmptyNameInPath("", true)
			if address != "" || len(args) > 0 && args[0] == "" {
				sh.noteAddress(address)
			}
			sh.handleTimeout(cmd)
			sh.link.waitLimit = sh.waitLimit(cmd.Flags())
			return sh.run(cmd.Context(), words)
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 && commandNamed(args[0]) != nil {
				return sh.pathsFor(cmd.Context(), word), cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
			}
			var names []string
			for _, c := range commands() {
				names = append(names, c.name+"\t"+c.short)
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
	}
	f := cmd.Flags()
	f.SetInterspersed(false) // flags after the command belong to it
	f.BoolVar(&sh.strict, "strict", false, "stop at the first command that fails")
	f.DurationVar(&sh.sessionTimeout, "session-timeout", client.DefaultSessionTimeout, "session timeout to request")
	console.RefuseNegative(f.Lookup("session-timeout"))
	f.BoolVarP(&sh.readOnly, "read-only", "r", false, "also accept a server without a leader, for reads")
	flagcheck.Declare(cmd, flagcheck.AddressAt(0))
	sh.link.addFlags(f)
	sh.addTimeout(cmd)
	sh.format.AddTo(cmd)
	return cmd
}

// checkOwnFlags checks the flags of 'cli'. The words are its single command. Without one, it is unknown whether anything
// will be written, so the refusal is kept for each line that writes.
func (sh *shell) checkOwnFlags(cmd *cobra.Command, words []string) error {
	findings := flagcheck.Postponed(cmd.Context())
	if len(words) == 0 {
		sh.refusedFlag = asUsageError(findings.Refusal(flagcheck.Writes))
		return findings.Enforce(sh.Stderr, flagcheck.Reads)
	}
	if commandNamed(words[0]).flags == nil {
		findings = append(findings, flagcheck.ShellArguments(words[0], cmd.Flags(), words[1:])...)
	}
	return findings.Enforce(sh.Stderr, Strictness(words[0]))
}

// addressFirst separates the optional address from the command. Flags may come between the two.
func (sh *shell) addressFirst(cmd *cobra.Command, args []string) (address string, words []string, err error) {
	if len(args) > 1 && commandNamed(args[0]) == nil && !cluster.HasPort(args[0]) && portWord.MatchString(args[1]) {
		args = append([]string{net.JoinHostPort(strings.Trim(args[0], "[]"), args[1])}, args[2:]...)
	}
	if last := len(args) - 1; last >= 0 && last < 2 && strings.Contains(args[last], " ") { // a whole line in quotation marks
		if line, _, err := splitWords(args[last], 0); err == nil && len(line) > 0 && commandNamed(line[0]) != nil {
			_, rest := cutWord(args[last])
			if err := sh.checkQuotes(commandNamed(line[0]), rest); err != nil {
				return "", nil, err
			}
			args = append(args[:last:last], line...)
		}
	}
	if len(args) == 0 || commandNamed(args[0]) != nil {
		return "", args, nil
	}
	address, words = args[0], args[1:]
	if len(words) > 0 && strings.HasPrefix(words[0], "-") {
		if err := cmd.Flags().Parse(words); err != nil {
			return "", nil, console.FlagMistake(err, cmd.Flags())
		}
		words = cmd.Flags().Args()
	}
	if len(words) > 0 && commandNamed(words[0]) != nil {
		return address, words, nil
	}
	if last := args[len(args)-1]; isInputFile(last) {
		return "", nil, fmt.Errorf("%s is a file; to run its commands, %s", last, usershell.InputAdvice(last))
	}
	if len(words) == 0 {
		return address, nil, nil
	}
	wrong := words[0]
	if !strings.ContainsAny(address, ".:,/") && (cmd.Flags().Changed("server") || cmp.Or(Habit(address), didYouMean(address)) != "") {
		wrong = address
	}
	return "", nil, fmt.Errorf("unknown command %q%s", wrong, cmp.Or(Habit(wrong), didYouMean(wrong)))
}

// portWord matches the second word of an address that is written as HOST PORT.
var portWord = regexp.MustCompile(`^\d+(/.*)?$`)

// isInputFile reports whether an argument names a file, and does not look like the name of a host.
func isInputFile(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && info.Mode().IsRegular() && (cluster.IsPath(arg) || strings.HasSuffix(arg, ".txt"))
}

// topLevelCommand wraps a command of the shell as a command of zabkeeper itself.
func topLevelCommand(sh *shell, c *command) *cobra.Command {
	cmd := &cobra.Command{
		Use:     strings.TrimSpace(c.name + " " + c.args),
		Short:   c.short,
		Long:    strings.TrimSpace(c.short + ".\n\n" + c.long),
		Example: c.exampleLines("zabkeeper "),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := c.checkNoServerArgument(args); err != nil {
				return err
			}
			in, err := c.newInput(args, cmd.Flags())
			if usage, ok := errors.AsType[*usageError](err); ok {
				return errors.New(strings.Replace(usage.message, "usage: ", "usage: zabkeeper ", 1))
			}
			if sh.cluster, err = sh.flags.Find(""); err != nil {
				return err
			}
			sh.emptyChroot = sh.flags.EmptyNameInPath("", true)
			sh.handleTimeout(cmd)
			sh.mode, sh.bare = oneCommand, true
			return sh.runSingleCommand(cmd.Context(), c, in, sh.checkTarget(c, in))
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) >= c.paths {
				return nil, cobra.ShellCompDirectiveDefault
			}
			return sh.pathsFor(cmd.Context(), word), cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
		},
	}
	if c.flags != nil {
		c.flags(cmd.Flags())
	}
	flagcheck.Declare(cmd, c.flagRules...)
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return c.flagMistake(err, cmd.Flags()) })
	sh.addTimeout(cmd)
	sh.format.AddTo(cmd)
	return cmd
}

var flagWord = regexp.MustCompile(`^--?[a-zA-Z]`)

// checkNoServerArgument returns an error if there are too many arguments because one of them is a server's address.
// That is a likely mistake, because other commands do take an address. If the number of arguments is right, none is
// taken for a server, because a node may be named host:port.
func (c *command) checkNoServerArgument(args []string) error {
	if c.maxArgs < 0 || len(args) <= c.maxArgs {
		return nil
	}
	// A flag among the arguments means that "--" or a negative number has ended the flags too early.
	if slices.ContainsFunc(args[min(c.paths+1, len(args)):], flagWord.MatchString) {
		return errors.New("a flag follows the arguments; " + dashAdvice)
	}
	if i := slices.IndexFunc(args, cluster.HasPort); i >= 0 {
		if c.restOfLine {
			return fmt.Errorf("%s looks like a server: name it with --server, or put the whole text between quotation marks", args[i])
		}
		return fmt.Errorf("%s is a server: name it with --server %[1]s (for a node with that name, write /%[1]s)", args[i])
	}
	return nil
}

// pathsFor connects, and returns the paths that start with the given word, for completion.
func (sh *shell) pathsFor(ctx context.Context, word string) []string {
	var err error
	if sh.cluster, err = sh.flags.Find(""); err != nil {
		return nil
	}
	sh.timeout = 2 * completionTimeout
	defer sh.disconnect()
	if err := sh.interruptible(ctx, sh.timeout, sh.connect); err != nil {
		return nil
	}
	// The user's shell shows the candidates as they are.
	return slices.DeleteFunc(sh.completePath(ctx, word), func(path string) bool { return strings.ContainsFunc(path, isUnprintable) })
}
