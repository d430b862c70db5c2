package backups

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
)

// createsShownMax limits the creates in a plan, so that it fits on the screen with its question.
const createsShownMax = 10

// say prints a text for people, or else the value, unless that is nil. Flush reports a failure.
func (u *undoer) say(text string, value map[string]any) {
	if value != nil || u.output == console.Text {
		_ = console.PrintResult(u.out, u.output, text, value)
	}
}

// printChange prints who made the change, and what of it stays.
func (u *undoer) printChange(c *backup.Change, command string) {
	var text strings.Builder
	text.WriteString(c.Describe(u.show))
	ephemerals, elsewhere := []string{}, []string{}
	for _, path := range c.Ephemerals {
		ephemerals = append(ephemerals, u.chroot.Strip(path))
		text.WriteString("\ncannot come back, because it is ephemeral: " + u.show(path))
	}
	if c.MayBeOlder {
		text.WriteString("\ncannot come back: what this session may have deleted before the log begins")
	}
	if c.Break != nil {
		text.WriteString("\nnot undone: what this session has deleted before " + c.Break.Zxid.String())
	}
	for _, path := range c.Elsewhere {
		if u.chroot.Has(path) {
			elsewhere = append(elsewhere, u.chroot.Strip(path))
			text.WriteString("\nalso changed, and not undone: " + u.show(path))
		}
	}
	if c.ElsewhereHasMore {
		text.WriteString("\nalso changed, and not undone: further paths")
	}
	u.say(text.String(), map[string]any{
		"op":         c.First.Op.String(),
		"zxid":       c.First.Zxid.String(),
		"time":       c.First.At.UnixMilli(),
		"session":    fmt.Sprintf("0x%x", c.First.Session),
		"address":    c.First.Client.Address,
		"identities": append([]string{}, c.First.Client.Identities...),
		"ephemerals": ephemerals,
		"elsewhere":  elsewhere,
		"partial":    c.MayBeOlder || c.Break != nil,
		"command":    command,
	})
}

// printPlan prints the writes that the undo would make, and returns their number.
func (u *undoer) printPlan(ctx context.Context) (writes int, _ error) {
	var lines []func() // a refusal may still follow
	creates := 0
	count, outlook, err := u.Run(ctx, true, func(action subtree.Action, path string) {
		if action == subtree.Kept {
			return
		}
		writes++
		if action == subtree.Created {
			if creates++; creates > createsShownMax && !u.dryRun {
				return
			}
		}
		lines = append(lines, func() { printAction(u.out, u.output, action, u.chroot.Strip(path)) })
	})
	if err != nil || writes == 0 {
		return 0, err
	}
	for _, printLine := range lines {
		printLine()
	}
	if more := writes - len(lines); more > 0 {
		u.say(fmt.Sprintf("create %d more, which --dry-run lists", more), nil)
	}
	for i := range outlook.Counters {
		outlook.Counters[i].Path = u.chroot.Strip(outlook.Counters[i].Path)
	}
	for _, message := range outlook.Quotas {
		u.Report(message)
	}
	printCounts(u.out, u.output, u.show(u.Path), true, count, outlook, nil)
	return writes, nil
}

// explainRefusal adds to an error of Find who has written later, and what can be done instead.
func (u *undoer) explainRefusal(err error) error {
	later, ok := errors.AsType[*backup.LaterWriteError](err)
	if !ok {
		return fmt.Errorf("nothing was undone: %w", err)
	}
	c, w := later.Change, later.Write
	// The advice goes back to before the change only if that has deleted persistent znodes. Otherwise the change may be
	// the path's creation long ago, or the release of a lock, and the user hardly means those.
	followsDeletion := c != nil && c.Deleted > len(c.Ephemerals)
	if w.IsScattered && w.CanBeUndone() && !followsDeletion {
		return u.refuseScattered(w)
	}
	text := fmt.Sprintf("nothing was undone, because of a later write at or below %s\n", u.show(u.Path))
	if c != nil {
		text += "  the change: " + c.Describe(u.show) + "\n"
	}
	text += "  the write:  " + w.Describe(u.show) + "\n"
	if w.CanBeUndone() && !w.IsScattered {
		text += "to undo that write instead: " + u.commandFor(w.Path, w.Zxid) + "\n"
	}
	before := "TIME"
	if followsDeletion {
		before = (c.First.Zxid - 1).String()
	}
	return errors.New(text + u.adviseRestore(before))
}

// refuseScattered refuses to undo a write of several znodes below the path, such as that of 'import --replace'.
// The advice has no zxid, because the log does not show whether the write is the last of several batches.
func (u *undoer) refuseScattered(w *backup.Write) error {
	return fmt.Errorf("nothing was undone, because the last write has changed several znodes below %s, "+
		"and undo takes back only a change of the path itself, or deletions below it\n"+
		"  the write: %s\nto see what going back would change, name a time before that command began: %s",
		u.show(u.Path), w.Describe(u.show), u.restoreCommand("TIME"))
}

// refuseMove refuses to undo the half of a move that has created the znodes.
func (u *undoer) refuseMove(c *backup.Change) error {
	from, advice := "a path outside the chroot", "move it back with 'zabkeeper mv', without the chroot"
	if u.chroot.Has(c.MovedFrom) {
		from = u.show(c.MovedFrom)
		advice = "move it back with 'zabkeeper mv', or first undo the deletion: " + u.commandFor(c.MovedFrom, c.First.Zxid)
	}
	return fmt.Errorf("nothing was undone, because that would delete %s without bringing back %s, which the same transaction has deleted\n"+
		"  the change: %s\n%s", u.show(u.Path), from, c.Describe(u.show), advice)
}

func (u *undoer) adviseRestore(at string) string {
	return "to see what going back in spite of it would lose: " + u.restoreCommand(at)
}

func (u *undoer) restoreCommand(at string) string {
	source := "DATA_DIR"
	if u.Source != "" {
		source = remedy.Quote(u.Source)
	}
	words := []string{"--dry-run", "--path", remedy.Quote(u.Path), "--at", at, source}
	return "zabkeeper backup restore " + strings.Join(append(words, u.restoreFlags...), " ")
}

// adviseUnseen ends the message about a write that only the live tree shows.
func (u *undoer) adviseUnseen(c *backup.Change) string {
	text := "; 'zabkeeper history --path' shows by whom"
	if u.Source != "" {
		text += fmt.Sprintf(". %s lacks that write; if it was an interrupted undo, add --zxid %s", u.Source, c.First.Zxid)
	}
	return text
}
