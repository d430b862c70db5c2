package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const undoHelp = `Take back the last change of a znode, or the last deletions below it, such as a deleteall.
The command shows who made the change, when, and what it would do, and then asks. Scripts
pass --yes. It needs admin rights, as root has on a server, or the super user anywhere.

It refuses if anything at or below PATH was written later. Each of its own writes names the
version that it expects. Of a multi, it undoes only what is at or below PATH. Ephemeral znodes
cannot come back, and the others get new versions, zxids and times. An undo is never undone, so
you can repeat the command. Before its first write, it prints a line with --zxid, which
finishes the undo if that is interrupted.

The change must still be in the servers' log. For an older one, BACKUP names a folder of
continuous backups, or one of them. To go back further than one change, or in spite of later
writes, use 'zabkeeper backup restore --path'.`

// undoer is the command 'undo'.
type undoer struct {
	backup.Undo
	env         *cluster.Environment
	chroot      Chroot
	zxid        string
	yes, dryRun bool
	output      console.Format
	out         *bufio.Writer

	commandFor func(path string, z zxid.Zxid) string // returns the user's command line for that change
	// restoreFlags are the user's flags for 'backup restore', so that it reaches the same cluster.
	restoreFlags []string
}

// UndoCommand returns the command 'undo'.
func UndoCommand(env *cluster.Environment) *cobra.Command {
	u := &undoer{env: env}
	c := &cobra.Command{
		Use:         "undo PATH [BACKUP]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Take back the last change of a znode, or a deleteall",
		Long:        undoHelp,
		Example: `  zabkeeper undo /app/config
  zabkeeper undo --yes /app /backups`,
		Args: checkUndoArguments,
		RunE: func(c *cobra.Command, args []string) error {
			u.commandFor = func(path string, z zxid.Zxid) string {
				words := append(quoted(append([]string{u.chroot.Strip(path)}, args[1:]...)), "--zxid", z.String())
				return "zabkeeper undo " + strings.Join(append(words, sharedFlags(c)...), " ")
			}
			target, err := u.prepare(args)
			if err != nil {
				return err
			}
			defer u.Close()
			u.restoreFlags = sharedFlags(c)
			if u.chroot != "" { // a restore refuses an address with a path
				u.restoreFlags = append(sharedFlags(c, "server"), "--server="+remedy.Quote(strings.Join(target.Servers, ",")))
			}
			u.out = bufio.NewWriter(env.Stdout)
			err = u.run(c.Context(), target)
			return cluster.Failed(errors.Join(err, u.out.Flush()))
		},
	}
	u.output.AddTo(c)
	f := c.Flags()
	f.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	f.BoolVar(&u.dryRun, "dry-run", false, "print the whole plan, but do nothing")
	f.StringVar(&u.zxid, "zxid", "", "undo only the change with this `zxid`, or finish its undo")
	env.Cluster.AddTo(c)
	return c
}

// sharedFlags returns the flags that were given and that 'backup restore' has too, except the named ones.
func sharedFlags(c *cobra.Command, except ...string) []string {
	except = slices.Concat(except, []string{"zxid", "yes", "dry-run"})
	return slices.Concat(flagWords(c.Root().Flags(), except...), flagWords(c.Flags(), except...))
}

func checkUndoArguments(c *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return fmt.Errorf("name the znode whose last change to undo: %s", c.UseLine())
	case wire.CheckPath(args[0]) != wire.OK:
		return fmt.Errorf("%q is not the path of a znode, such as /app/config", args[0])
	case len(args) == 1:
		return nil
	case cluster.NamesServer(args[1]):
		return fmt.Errorf("%s is a server; write --server %[1]s (or ./%[1]s if a backup has that name)", args[1])
	}
	return argumentsCheck(backupArgument)(c, args[1:])
}

// prepare checks the command line, and returns the cluster without its chroot.
func (u *undoer) prepare(args []string) (*cluster.Cluster, error) {
	if u.zxid != "" {
		var err error
		if _, u.Zxid, err = parseTimeOrZxid(u.zxid, time.Now()); err != nil || u.Zxid == 0 {
			return nil, fmt.Errorf("--zxid: %q is not the zxid of a transaction, such as 0x10000002a", u.zxid)
		}
	}
	target, err := u.env.Cluster.Find("")
	if err != nil {
		return nil, err
	}
	u.chroot = Chroot(target.Chroot)
	u.Path, u.Source, u.Report = u.chroot.Add(args[0]), cluster.Address(args[1:]), backupPrinter(u.env)
	switch {
	case zpath.Within(u.Path, "/zookeeper"):
		return nil, fmt.Errorf("%s belongs to the servers, and cannot be undone; set quotas with setquota, and members with 'zabkeeper node'", u.Path)
	case args[0] == "/" && u.yes && u.Zxid == 0 && !u.dryRun:
		return nil, errors.New("--yes with / would undo the last deletion anywhere; is a variable not set? If you mean it, leave out --yes, or add --zxid")
	}
	return target.At(target.Servers), nil
}

func (u *undoer) run(ctx context.Context, target *cluster.Cluster) error {
	limitMemory()
	change, err := u.Find(ctx, targetOf(target))
	if err != nil {
		return u.explainRefusal(err)
	}
	if change.Break != nil && u.Zxid == 0 {
		return fmt.Errorf("nothing was undone, because there was another write between the deletions of one session\n"+
			"  the write:  %s\n  after that: %s\nto undo only the deletions after it: %s\n%s",
			change.Break.Describe(u.show), change.Describe(u.show), u.commandFor(u.Path, change.First.Zxid), u.adviseRestore("TIME"))
	}
	if change.MovedFrom != "" {
		return u.refuseMove(change)
	}
	command := u.commandFor(u.Path, change.First.Zxid) + " --yes"
	u.printChange(change, command)
	writes, err := u.printPlan(ctx)
	switch {
	case errors.Is(err, client.ErrBadVersion):
		return fmt.Errorf("nothing was undone: %w%s", err, u.adviseUnseen(change))
	case err != nil:
		return fmt.Errorf("nothing was undone: %w", err)
	case writes == 0 && change.IsUndone():
		u.say("this change has already been undone", map[string]any{"already_undone": true})
		return nil
	case writes == 0 && len(change.Ephemerals) > 0:
		return errors.New("nothing was undone, because the change concerns only ephemeral znodes; is another path meant?")
	case writes == 0:
		u.say("there is nothing to undo", map[string]any{"already_undone": false})
		return nil
	case u.dryRun:
		u.say("to undo it: "+command, nil)
		return nil
	}
	if err := u.confirm(command); err != nil {
		return err
	}
	u.say("if this is interrupted, finish it with: "+command, nil)
	if err := u.out.Flush(); err != nil {
		return err
	}
	count, outlook, err := u.Run(ctx, false, func(subtree.Action, string) {})
	if err == nil || len(count) > 0 {
		printCounts(u.out, u.output, u.show(u.Path), false, count, outlook, nil)
	}
	switch {
	case errors.Is(err, client.ErrBadVersion):
		return fmt.Errorf("the undo has stopped: %w%s", err, u.adviseUnseen(change))
	case err != nil:
		return fmt.Errorf("the undo is not finished: %w; %s", err, backup.AdviseRetry(err, "finish it with: "+command))
	}
	return nil
}

func (u *undoer) confirm(command string) error {
	if u.yes {
		return nil
	}
	if _, terminal := console.Terminal(u.env.Stdin); !terminal {
		return fmt.Errorf("nothing was undone, because there is no terminal to ask on; to undo it: %s", command)
	}
	if err := u.out.Flush(); err != nil {
		return err
	}
	_, _ = fmt.Fprint(u.env.Stderr, "Undo it? [y/N] ")
	answer, _ := bufio.NewReader(u.env.Stdin).ReadString('\n') // a read error counts as "no"
	if answer = strings.ToLower(strings.TrimSpace(answer)); answer != "y" && answer != "yes" {
		return errors.New("nothing was undone")
	}
	return nil
}

func (u *undoer) show(path string) string { return wording.PrintableLine(u.chroot.Strip(path)) }
