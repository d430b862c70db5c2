package operate

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/operate/fullscreen"
	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/wire"
)

// statusScreen describes the output to which 'zabkeeper status' prints. Columns are dropped and evidence is wrapped
// only on a terminal, because scripts count the columns and search for the words.
type statusScreen struct {
	width    int
	height   int
	terminal bool
	colours  console.Colours
}

func statusScreenOf(out io.Writer) statusScreen {
	screen := statusScreen{width: reflow.Width, colours: console.ColoursFor(out)}
	if tty, is := console.Terminal(out); is {
		screen.terminal = true
		screen.width, screen.height = fullscreen.Size(tty)
	}
	return screen
}

// lines returns the table of servers, the findings, and who leads.
func (screen statusScreen) lines(servers []diagnosis.Server, verdict diagnosis.Verdict) []string {
	leader := diagnosis.Leader(servers)
	lines := screen.fit(statusCells(servers, leader))
	screen.paint(lines[1:], servers, verdict)
	findings := verdict.Findings
	// Leave out the finding NoSpare, because the line on fault tolerance below says the same.
	if screen.terminal && len(findings) > 1 {
		findings = slices.DeleteFunc(slices.Clone(findings), func(f diagnosis.Finding) bool { return f.Code == diagnosis.NoSpare })
	}
	if format := diagnosis.FormatTurnedOn(servers); format != 0 {
		lines = append(lines, describeFormat(format))
	}
	if diagnosis.HasZero(servers) {
		lines = append(lines, serverzero.Note)
	}
	lines = append(lines, reword(screen.findings(findings), servers)...)
	if leader == nil {
		return lines
	}
	if len(verdict.Findings) > 0 {
		lines = append(lines, "")
	}
	lines = append(lines, reword(describeFigures(servers, leader), servers)...)
	if margin := leader.Margin(); margin != nil && len(margin.Servers) > 1 {
		lines = append(lines, reword(screen.margin(margin, findings), servers)...)
	}
	return append(lines, wording.PrintableLine(fmt.Sprintf("%s leads epoch %d", leader.Address, leader.Epoch())))
}

// reword replaces the internal number of server 0 in these lines by 0, as in the node table. See package serverzero.
func reword(lines []string, servers []diagnosis.Server) []string {
	for i := range lines {
		lines[i] = serverzero.Reword(lines[i], diagnosis.HasZero(servers))
	}
	return lines
}

// margin returns the lines that say how many more failures the cluster tolerates. If the output is not a terminal, it
// returns the leader's own wording, on which scripts rely.
func (screen statusScreen) margin(margin *wire.Margin, shown []diagnosis.Finding) []string {
	switch {
	case !screen.terminal:
		return []string{wording.PrintableLine(margin.Summary)}
	case slices.ContainsFunc(shown, func(f diagnosis.Finding) bool { return f.Code == diagnosis.NoSpare }):
		return nil
	}
	return wrap(describeMargin(margin), screen.width)
}

// describeMargin describes the cluster's fault tolerance to a human reader. It avoids the leader's own wording, "One
// more server may fail", which sounds like a warning.
func describeMargin(margin *wire.Margin) string {
	switch {
	case margin.Spare == 1:
		return "The cluster tolerates the failure of one server."
	case margin.Spare > 1:
		return fmt.Sprintf("The cluster tolerates the failure of %d servers.", margin.Spare)
	}
	return wording.PrintableLine(margin.Summary)
}

// paint colors the rows of the leader and of the servers that have a problem.
func (screen statusScreen) paint(rows []string, servers []diagnosis.Server, verdict diagnosis.Verdict) {
	leader := diagnosis.Leader(servers)
	for i := range servers {
		hasProblem := slices.ContainsFunc(verdict.Findings, func(f diagnosis.Finding) bool {
			return f.Address == servers[i].Address && f.Severity != diagnosis.Notice
		})
		if hasProblem {
			rows[i] = screen.colours.Red(rows[i])
		} else if leader == &servers[i] {
			rows[i] = screen.colours.Green(rows[i])
		}
	}
}

// statusCells returns the headings and a row for each server.
func statusCells(servers []diagnosis.Server, leader *diagnosis.Server) [][]string {
	rows := [][]string{{"SERVER", "ROLE", "EPOCH", "LAST ZXID", "CONNS", "VERSION", "RTT", "LAG"}}
	measured := false
	for i := range servers {
		s := &servers[i]
		name := s.Address
		if s.ID != 0 {
			name = fmt.Sprintf("%d %s", serverzero.Shown(s.ID, diagnosis.HasZero(servers)), s.Address)
		}
		row := []string{wording.PrintableLine(name), wording.PrintableLine(string(s.Role))}
		if s.Zxid == "" {
			row = append(row, "-", "-", "-")
		} else {
			row = append(row, strconv.FormatInt(s.Epoch(), 10), s.Zxid, strconv.Itoa(s.Connections))
		}
		row = append(row, wording.PrintableLine(cmp.Or(s.Release(), "-")))
		if f := leader.Follower(s.ID); f != nil && f.RoundTripMs > 0 { // earlier releases measure nothing
			row = append(row, fmt.Sprintf("%.1fms", f.RoundTripMs), fmt.Sprintf("%dms", f.LagMs))
			measured = true
		} else {
			row = append(row, "-", "-")
		}
		rows = append(rows, row)
	}
	if !measured {
		return withoutColumn(withoutColumn(rows, "RTT"), "LAG")
	}
	return rows
}

func withoutColumn(rows [][]string, heading string) [][]string {
	column := slices.Index(rows[0], heading)
	if column < 0 {
		return rows
	}
	for i := range rows {
		rows[i] = slices.Delete(rows[i], column, column+1)
	}
	return rows
}

// fit aligns a table. If it is too wide for a terminal, the columns move closer together, and then those that matter
// least are left out. Scripts always get at least two spaces between columns, because a cell such as "not serving" can
// contain a single space.
func (screen statusScreen) fit(rows [][]string) []string {
	droppable := []string{"EPOCH", "RTT", "VERSION", "CONNS"}
	for {
		if lines, width := align(rows, 2); width <= screen.width || !screen.terminal {
			return lines
		}
		lines, width := align(rows, 1)
		if width <= screen.width || len(droppable) == 0 {
			return lines
		}
		rows = withoutColumn(rows, droppable[0])
		droppable = droppable[1:]
	}
}

// align returns the lines of a table with a gap between its columns, and the width of the longest.
func align(rows [][]string, gap int) (lines []string, width int) {
	for _, row := range rows {
		lines = append(lines, strings.Join(row, "\t"))
	}
	lines = console.TableWithGap(lines, gap)
	for _, line := range lines {
		width = max(width, reflow.Columns(line))
	}
	return lines, width
}

// findings returns a paragraph for each code: the evidence from each server, and the next step.
func (screen statusScreen) findings(all []diagnosis.Finding) (lines []string) {
	for i, f := range all {
		if i == 0 || all[i-1].Code != f.Code {
			heading := wording.PrintableLine(fmt.Sprintf("%s (%s): %s", f.Code, f.Severity, f.Code.Entry().Summary))
			lines = append(lines, "")
			for _, line := range wrap(heading, screen.width) {
				if f.Severity != diagnosis.Notice {
					line = screen.colours.Red(line)
				}
				lines = append(lines, line)
			}
		}
		evidence := wording.PrintableLine("  " + f.Subject() + ": " + f.Evidence)
		if screen.terminal {
			lines = append(lines, wrap(evidence, screen.width)...)
		} else {
			lines = append(lines, evidence)
		}
		if i == len(all)-1 || all[i+1].Code != f.Code {
			lines = append(lines, wrap("  Next: "+f.Next, screen.width)...)
		}
	}
	return lines
}

// byCode splits findings, which are sorted, into one group for each code.
func byCode(all []diagnosis.Finding) (groups [][]diagnosis.Finding) {
	for i, f := range all {
		if i == 0 || all[i-1].Code != f.Code {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], f)
	}
	return groups
}

// unbreakable matches a word, or a chain of shell commands in quotes. Such a chain must stay on one line: if it were
// pasted with a line break, only a part of it would run.
var unbreakable = regexp.MustCompile(` *('[^']* && [^']*'\S*|\S+)`)

// wordsOf splits a text where a line may end.
func wordsOf(text string) []string {
	if !strings.Contains(text, " && ") {
		// This is far faster than the regular expression. That matters, because 'status --watch' wraps every finding
		// for each frame.
		return reflow.Words(text)
	}
	return unbreakable.FindAllString(text, -1)
}

// wrap breaks a text between words, and indents the further lines. A word that is longer than a line stays whole.
func wrap(text string, width int) []string {
	return reflow.Style{Width: width, Rest: "    "}.Fill(wordsOf(text))
}
