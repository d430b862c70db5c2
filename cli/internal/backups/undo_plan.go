package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// harmlessShownMax limits each kind of line in a plan that loses nothing, so that the others stay on the screen.
const harmlessShownMax = 10

// undoPlan has the writes that an undo would make.
type undoPlan struct {
	*backup.Choice
	steps   []undoStep
	writes  int
	count   map[subtree.Action]int
	outlook subtree.Outlook
}

type undoStep struct {
	action subtree.Action
	path   string
}

func (u *undoer) rehearse(ctx context.Context, choice *backup.Choice) (p undoPlan, err error) {
	p.Choice = choice
	p.count, p.outlook, err = u.Run(ctx, true, func(action subtree.Action, path string) {
		if p.steps = append(p.steps, undoStep{action, path}); action != subtree.Kept {
			p.writes++
		}
	})
	return p, err
}

// printChange prints what is taken back, and what stays.
func (u *undoer) printChange(i int, choice *backup.Choice) {
	c := u.list.Changes[i]
	lines := []string{u.describe(c)}
	for k, later := range u.list.Changes[i:] {
		if k > 0 && !u.isListed {
			lines = append(lines, u.row("then", later))
		}
		if later.Omitted > 0 {
			lines = append(lines, "then  "+wording.Plural(later.Omitted, "more change"))
		}
	}
	switch {
	case u.at != "" || u.isListed:
	case i > 0:
		lines = append(lines, "the change before it stays: "+u.describe(u.list.Changes[i-1]))
	case !u.list.IsAll:
		lines = append(lines, "found no earlier change, but has looked back only to "+u.since())
	}
	if c.MayBeOlder {
		lines = append(lines, "cannot come back: what this session may have changed before the log begins")
	}
	isRest := c.Deleted > 0 && slices.ContainsFunc(u.list.Changes[:i], func(e *backup.Change) bool { return e.Session == c.Session && e.Deleted > 0 })
	if isRest {
		lines = append(lines, "not undone: what this session has deleted before "+c.First.String())
	}
	ephemerals, elsewhere := []string{}, []string{}
	for k, path := range choice.Ephemerals {
		if ephemerals = append(ephemerals, u.chroot.Strip(path)); k < harmlessShownMax || u.dryRun {
			lines = append(lines, "cannot come back, because it is ephemeral: "+u.show(path))
		} else if k == harmlessShownMax {
			lines = append(lines, fmt.Sprintf("cannot come back: %d more, which --dry-run lists", len(choice.Ephemerals)-k))
		}
	}
	for _, w := range choice.Elsewhere.Writes {
		if u.chroot.Has(w.Path) {
			elsewhere = append(elsewhere, u.chroot.Strip(w.Path))
			lines = append(lines, fmt.Sprintf("also changed, and not undone: %s (%s)", u.show(w.Path), w.Op))
		}
	}
	if choice.Elsewhere.HasMore || len(elsewhere) < len(choice.Elsewhere.Writes) {
		lines = append(lines, "also changed, and not undone: further paths")
	}
	value := changeFields(c, u.lineFor(i))
	value["ephemerals"], value["elsewhere"], value["partial"] = ephemerals, elsewhere, c.MayBeOlder || isRest
	u.say(strings.Join(lines, "\n"), value)
}

// printSteps prints the writes that the undo would make, and the znodes that it would leave although they differ.
func (u *undoer) printSteps(p undoPlan) {
	harmless := map[subtree.Action]int{}
	for _, step := range p.steps {
		var widens []string
		if step.action == subtree.Created || step.action == subtree.ACLSet {
			widens = p.Widens(step.path)
		}
		if step.action == subtree.Kept || step.action == subtree.Created && widens == nil {
			if harmless[step.action]++; harmless[step.action] > harmlessShownMax && !u.dryRun {
				continue
			}
		}
		u.printStep(step, widens, p.Choice)
	}
	for _, action := range []subtree.Action{subtree.Created, subtree.Kept} {
		if more := harmless[action] - harmlessShownMax; more > 0 && !u.dryRun {
			u.say(fmt.Sprintf("%s %d more, which --dry-run lists", action, more), nil)
		}
	}
}

// printPlan prints the steps, their warnings, and their counts.
func (u *undoer) printPlan(p undoPlan) {
	u.printSteps(p)
	if p.Elsewhere.HasDeleted && p.count[subtree.Deleted] > 0 {
		u.say("warning: the same transactions have deleted elsewhere, as mv does, so this may delete the only copy; "+
			"undo that path first, if you have not yet", nil)
	}
	if p.count[subtree.DataSet] > 0 && !u.values && !u.yes {
		u.say(console.ValuesLeftOut, nil)
	}
	for i := range p.outlook.Counters {
		p.outlook.Counters[i].Path = u.chroot.Strip(p.outlook.Counters[i].Path)
	}
	for _, message := range p.outlook.Quotas {
		u.Report(message)
	}
	printCounts(u.out, u.output, u.show(u.Path), true, p.count, p.outlook, nil)
}

func (u *undoer) printStep(step undoStep, widens []string, choice *backup.Choice) {
	text := string(step.action) + " " + u.show(step.path)
	value := map[string]any{"action": string(step.action), "path": u.chroot.Strip(step.path)}
	if widens != nil {
		text += "\n  widens the ACL by " + wording.PrintableLine(strings.Join(widens, ","))
		value["widens"] = widens
	}
	then, now := choice.Values(step.path)
	if u.values && (step.action == subtree.DataSet || step.action == subtree.Deleted) {
		text += fmt.Sprintf("\n  now:  %q", now)
		value["current_data"] = now
	}
	if u.values && (step.action == subtree.DataSet || step.action == subtree.Created) {
		text += fmt.Sprintf("\n  then: %q", then)
		value["data"] = then
	}
	if step.action == subtree.Kept { // programs get only the writes, and the count of these
		value = nil
	}
	u.say(text, value)
}

// advise ends the message about an undo that the live tree prevents.
func (u *undoer) advise(err error, i int) (text string) {
	if errors.Is(err, client.ErrBadVersion) {
		text = "; that write stays. If an application keeps writing there, name a narrower path"
		if u.Source != "" {
			text = fmt.Sprintf("; %s lacks that write. Try again, or leave the backup out", u.Source)
		}
	}
	changes := u.list.Changes[i:]
	if len(changes) == 0 {
		return text
	}
	line := u.line("--at", changes[0].Before)
	if text != "" {
		text += "\nto see the plan again: " + line
	}
	if !u.OnlyMissing && slices.ContainsFunc(changes, func(c *backup.Change) bool { return c.Deleted > 0 }) {
		text += "\nto only bring back deleted znodes: " + line + " --only-missing"
	}
	return text
}
