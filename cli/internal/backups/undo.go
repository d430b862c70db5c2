package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const undoHelp = `Return a subtree to an earlier moment. The command lists the last changes at or below PATH,
asks before which one to go back, shows what it would do, and asks again. --at names the moment
instead. It needs admin rights, as root has on a server, or the super user anywhere.

Going back takes back all later writes at or below PATH, and deletes the znodes created since.
If a client writes there meanwhile, the command stops, and that write stays. Beside a running
application, name a narrower path, or add --only-missing, which only brings back deleted znodes.
Ephemeral znodes never come back; live ones and their parents stay. After mv, undo the old path
first. To take an undo back, choose the moment before it.

--yes without --at takes back the last change only if nothing else can be meant: one session's
deletions, or one write of PATH itself, with no other deletion in the minute before. Otherwise
it refuses, and prints the list. It never takes back an undo, so you can repeat it.

The moment must still be in the servers' log. For an older one, BACKUP names a folder of
continuous backups, or one of them. The command holds the whole tree in memory, and stops if
too little is free.`

// undoer is the command 'undo'.
type undoer struct {
	backup.Undo
	env                 *cluster.Environment
	command             *cobra.Command
	args                []string
	chroot              Chroot
	at, zxid            string
	yes, dryRun, values bool
	output              console.Format
	in                  *bufio.Reader // nil without a terminal
	out                 *bufio.Writer
	fitsScreen          bool // the output goes to a terminal

	list     *backup.ChangeList
	isListed bool // the list has been printed
}

// UndoCommand returns the command 'undo'.
func UndoCommand(env *cluster.Environment) *cobra.Command {
	u := &undoer{env: env}
	c := &cobra.Command{
		Use:         "undo PATH [BACKUP]",
		Annotations: flagcheck.NamesGuess.Annotations(),
		Short:       "Return a subtree to the moment before a mistake",
		Long:        undoHelp,
		Example: `  zabkeeper undo /app/config
  zabkeeper undo /app --at 15m --values
  zabkeeper undo /app --only-missing
  zabkeeper undo /app --at '2026-01-31 12:34:56Z' /backups`,
		Args: checkUndoArguments,
		RunE: func(c *cobra.Command, args []string) error {
			u.command, u.args = c, args
			target, err := u.prepare()
			if err != nil {
				return err
			}
			return cluster.Failed(WithinMemory(func() error {
				defer u.Close()
				err := u.run(c.Context(), target)
				return errors.Join(err, u.out.Flush())
			}))
		},
	}
	u.output.AddTo(c)
	f := c.Flags()
	f.StringVar(&u.at, "at", "", atUsage)
	f.BoolVar(&u.OnlyMissing, "only-missing", false, "only bring back deleted znodes; change and delete none")
	f.BoolVar(&u.values, "values", false, "show the values in the plan")
	f.BoolVarP(&u.yes, "yes", "y", false, "do not ask")
	f.BoolVar(&u.dryRun, "dry-run", false, "print the whole plan, but do nothing")
	f.StringVar(&u.zxid, "zxid", "", "undo only the change with this `zxid`, or finish its undo; refuse if it is not the last")
	c.MarkFlagsMutuallyExclusive("at", "zxid")
	env.Cluster.AddTo(c)
	return c
}

func checkUndoArguments(c *cobra.Command, args []string) error {
	switch {
	case len(args) == 0:
		return fmt.Errorf("name the znode whose changes to undo: %s", c.UseLine())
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
func (u *undoer) prepare() (_ *cluster.Cluster, err error) {
	now, given := time.Now(), u.command.Flags().Changed
	if _, u.Zxid, err = parseTimeOrZxid(u.zxid, now); given("zxid") && (err != nil || u.Zxid == 0) {
		return nil, fmt.Errorf("--zxid: %q is not the zxid of a transaction, such as 0x10000002a", u.zxid)
	}
	switch u.Until, u.UpTo, err = parseTimeOrZxid(u.at, now); {
	case err != nil:
		return nil, fmt.Errorf("--at: %w", err)
	case given("at") && u.Until.IsZero() && u.UpTo == 0:
		return nil, errors.New("--at names no moment; is a variable not set?")
	case u.Until.After(now.Add(clockSkewMax)):
		return nil, fmt.Errorf("--at: %s is in the future", backup.FormatTime(u.Until))
	}
	target, err := u.env.Cluster.Find("")
	if err != nil {
		return nil, err
	}
	u.chroot = Chroot(target.Chroot)
	u.Path, u.Source, u.Report = u.chroot.Add(u.args[0]), cluster.Address(u.args[1:]), backupPrinter(u.env)
	switch {
	case zpath.Within(u.Path, "/zookeeper"):
		return nil, fmt.Errorf("%s belongs to the servers, and cannot be undone; set quotas with setquota, and members with 'zabkeeper node'", u.Path)
	case u.args[0] == "/" && u.yes && u.Zxid == 0 && !u.dryRun:
		return nil, errors.New("--yes with / would undo changes anywhere; is a variable not set? If you mean it, leave out --yes, or name the change with --zxid")
	}
	if _, terminal := console.Terminal(u.env.Stdin); terminal {
		u.in = bufio.NewReader(u.env.Stdin)
	}
	u.out = bufio.NewWriter(u.env.Stdout)
	_, u.fitsScreen = console.Terminal(u.env.Stdout)
	u.ListMax = u.rowsMax()
	return target.At(target.Servers), nil
}

func (u *undoer) run(ctx context.Context, target *cluster.Cluster) (err error) {
	if u.list, err = u.Find(ctx, targetOf(target)); err != nil {
		return fmt.Errorf("nothing was undone: %w", err)
	}
	i, isChosen, err := u.choose()
	if err != nil {
		return err
	}
	choice, err := u.Choose(i)
	if err != nil {
		return err
	}
	plan, err := u.rehearse(ctx, choice)
	if err != nil {
		return fmt.Errorf("nothing was undone: %w%s", err, u.advise(err, i))
	}
	if plan.writes == 0 || len(u.list.Changes) == 0 { // without a change, there is nothing to take back
		return u.reportNoWrites(i, isChosen, plan)
	}
	line := u.lineFor(i)
	u.printChange(i, choice)
	u.printPlan(plan)
	if u.dryRun {
		u.say("to undo it: "+line, nil)
		return nil
	}
	if err := u.confirm(i); err != nil {
		return err
	}
	u.say("if this is interrupted, finish it with: "+line, nil)
	if err := u.out.Flush(); err != nil {
		return err
	}
	count, outlook, err := u.Run(ctx, false, func(subtree.Action, string) {})
	if err == nil || len(count) > 0 {
		printCounts(u.out, u.output, u.show(u.Path), false, count, outlook, nil)
	}
	switch {
	case errors.Is(err, client.ErrBadVersion):
		return fmt.Errorf("the undo has stopped: %w%s", err, u.advise(err, i))
	case err != nil:
		return fmt.Errorf("the undo is not finished: %w; %s", err, backup.AdviseRetry(err, "finish it with: "+line))
	}
	return nil
}

// choose returns the index of the change before which to go back, and whether the user has chosen it.
func (u *undoer) choose() (i int, isChosen bool, _ error) {
	changes, doubt := u.list.Changes, u.list.Doubt
	switch {
	case u.at != "":
		return 0, true, nil
	case doubt == nil && (u.yes || u.dryRun || u.Zxid != 0 || u.output != console.Text):
		return u.list.Last, u.Zxid != 0, nil
	}
	u.printList()
	asks := u.in != nil && !u.yes && u.Zxid == 0 && u.output == console.Text
	switch {
	case doubt == nil && (!asks || len(changes) == 1):
		return u.list.Last, false, nil
	case !asks:
		return 0, false, fmt.Errorf("nothing was undone, because %w; choose a line of the list", doubt)
	}
	n, err := strconv.Atoi(u.ask("Go back to before which change? [number] "))
	if err != nil || n < 1 || n > len(changes) {
		return 0, false, errors.New("nothing was undone")
	}
	return len(changes) - n, true, nil
}

// reportNoWrites ends an undo whose plan is empty.
func (u *undoer) reportNoWrites(i int, isChosen bool, plan undoPlan) error {
	changes := u.list.Changes
	isUndone := len(changes) > 0 && changes[len(changes)-1].IsUndo()
	if !isChosen && !isUndone {
		u.printList()
		return errors.New("nothing was undone, because taking back the last change would write nothing; choose a line of the list")
	}
	if len(changes) > 0 {
		u.printChange(i, plan.Choice)
	}
	u.printSteps(plan)
	text, kept := "there is nothing to undo", plan.count[subtree.Kept]
	if isUndone {
		text = "this change has already been undone"
	}
	if kept > 0 {
		text += ", except for " + wording.Plural(kept, "znode") + " that must be kept"
	}
	u.say(text, map[string]any{"already_undone": isUndone, "kept": kept})
	return nil
}

func (u *undoer) confirm(i int) error {
	switch {
	case u.yes:
		return nil
	case u.in == nil && u.isUnmistakable(i):
		return fmt.Errorf("nothing was undone, because there is no terminal to ask on; to undo it: %s", u.lineFor(i))
	case u.in == nil && u.args[0] == "/":
		return errors.New("nothing was undone, because there is no terminal to ask on; use one, or name a narrower path")
	case u.in == nil:
		return errors.New("nothing was undone, because there is no terminal to ask on; if this plan is right, add --yes")
	}
	if answer := u.ask("Undo it? [y/N] "); answer != "y" && answer != "yes" {
		return errors.New("nothing was undone")
	}
	return nil
}

// ask returns the answer, or nothing after an error.
func (u *undoer) ask(question string) string {
	if u.out.Flush() != nil {
		return ""
	}
	_, _ = fmt.Fprint(u.env.Stderr, question)
	answer, _ := u.in.ReadString('\n')
	return strings.ToLower(strings.TrimSpace(answer))
}

func (u *undoer) isUnmistakable(i int) bool {
	return u.at == "" && u.list.Doubt == nil && i == u.list.Last
}

// lineFor returns the command line that goes back to before a change, or finishes that. Only a line with --zxid has --yes,
// because one with --at would also take back the writes that come until it runs.
func (u *undoer) lineFor(i int) string {
	if c := u.list.Changes[i]; u.isUnmistakable(i) {
		return u.line("--zxid", c.First) + " --yes"
	}
	return u.line("--at", u.list.Changes[i].Before)
}

func (u *undoer) line(flag string, z zxid.Zxid) string {
	return strings.Join(slices.Concat([]string{"zabkeeper undo"}, quoted(u.args), []string{flag, z.String()}, u.sharedFlags()), " ")
}

// sharedFlags returns the given flags that a printed command repeats, except the named ones.
func (u *undoer) sharedFlags(except ...string) []string {
	except = slices.Concat(except, []string{"at", "zxid", "yes", "dry-run"})
	return slices.Concat(flagWords(u.command.Root().Flags(), except...), flagWords(u.command.Flags(), except...))
}

func (u *undoer) show(path string) string { return wording.PrintableLine(u.chroot.Strip(path)) }
