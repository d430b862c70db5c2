package backups

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/tree"
)

// The list fits a terminal of this size.
const (
	screenWidth, screenHeight = 80, 24
	whoWidth                  = 26
	listIndent                = "      "
)

// say prints a text for people, or else the value, unless that is nil. Flush reports a failure.
func (u *undoer) say(text string, value map[string]any) {
	if value != nil || u.output == console.Text {
		_ = console.PrintResult(u.out, u.output, text, value)
	}
}

// rowsMax returns how many changes fit on the screen, where long command lines wrap.
func (u *undoer) rowsMax() int {
	if !u.fitsScreen {
		return backup.ListedMax
	}
	const otherLines = 4 // how far back the list reaches; and the question, or a refusal and the prompt
	height := func(line string) int { return 1 + len(listIndent+line)/screenWidth }
	return (screenHeight - otherLines - height(u.historyLine())) / (1 + height(u.line("--at", math.MaxInt64>>16)))
}

func (u *undoer) historyLine() string {
	words := []string{"zabkeeper history --path", remedy.Quote(u.args[0]), "--since 365d"}
	return strings.Join(append(words, u.sharedFlags("only-missing")...), " ")
}

// printList prints the changes once, the newest first, each with the command that goes back to before it.
func (u *undoer) printList() {
	if u.isListed {
		return
	}
	u.isListed = true
	omitted := 0
	for i, c := range slices.Backward(u.list.Changes) {
		line := u.line("--at", c.Before)
		value := changeFields(c, line)
		value["path"], value["created"], value["set"], value["deleted"] = u.chroot.Strip(c.Path), c.Created, c.Set, c.Deleted
		u.say(u.row(fmt.Sprintf("%2d", len(u.list.Changes)-i), c)+"\n"+listIndent+line, value)
		omitted += c.Omitted
	}
	if u.list.IsAll && omitted == 0 {
		u.say("there is no earlier change", nil)
		return
	}
	text := "the list reaches back to " + u.since()
	if omitted > 0 {
		text += fmt.Sprintf(", but omits %d", omitted)
	}
	if u.Source != "" {
		u.say(text+"; --at takes any time", nil)
		return
	}
	u.say(text+"; to see more:\n"+listIndent+u.historyLine(), nil)
}

func (u *undoer) since() string { return backup.FormatTime(u.list.Since.Truncate(time.Second)) }

// row says in one line when a change was made, by whom, and how many of what.
func (u *undoer) row(label string, c *backup.Change) string {
	by := strings.Join(c.Client.Identities, ",")
	if by != "" && c.Client.Address != "" {
		by += "@"
	}
	switch by = wording.PrintableLine(by + c.Client.Address); {
	case c.Op == tree.OpReap:
		by = "the servers"
	case c.IsUndo():
		by = "an undo, " + by
	case by == "":
		by = fmt.Sprintf("session 0x%x", c.Session)
	}
	text := fmt.Sprintf("%s  %s  %s  %s: %s", label, c.At.UTC().Format("Jan _2 15:04:05Z"), u.clip(by, whoWidth), counts(c), u.show(c.Path))
	if c.Created+c.Set+c.Deleted > 1 {
		text += ", ..."
	}
	return u.clip(text, screenWidth-1)
}

func (u *undoer) clip(text string, width int) string {
	if runes := []rune(text); u.fitsScreen && len(runes) > width {
		return string(runes[:width-3]) + "..."
	}
	return text
}

func counts(c *backup.Change) string {
	var parts []string
	for i, n := range []int{c.Created, c.Set, c.Deleted} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, []string{" created", " set", " deleted"}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

// describe says in full what a change was, and who made it when.
func (u *undoer) describe(c *backup.Change) string {
	what := c.Op.String() + " of " + u.show(c.Path)
	switch {
	case c.Created+c.Set+c.Deleted == 1:
	case c.Created+c.Set == 0:
		what = fmt.Sprintf("deletion of %d znodes, including %s,", c.Deleted, u.show(c.Path))
	default:
		what = fmt.Sprintf("%s, including %s,", counts(c), u.show(c.Path))
	}
	who := strings.Join(append(slices.Clone(c.Client.Identities), fmt.Sprintf("session 0x%x", c.Session)), ", ")
	if c.Client.Address != "" {
		who += ", from " + c.Client.Address
	}
	switch {
	case c.IsUndo():
		who = "an undo, " + who
	case c.Op == tree.OpReap:
		who = "the servers"
	}
	return fmt.Sprintf("%s at %s (zxid %s), by %s", what, backup.FormatTime(c.At), c.First, wording.PrintableLine(who))
}

// changeFields describes a change for programs.
func changeFields(c *backup.Change, command string) map[string]any {
	return map[string]any{
		"op":         c.Op.String(),
		"zxid":       c.First.String(),
		"time":       c.At.UnixMilli(),
		"session":    fmt.Sprintf("0x%x", c.Session),
		"address":    c.Client.Address,
		"identities": append([]string{}, c.Client.Identities...),
		"command":    command,
	}
}
