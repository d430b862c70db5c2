package operate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
)

const (
	// whyWidthMin is the minimum width of the column WHY. Less important columns are dropped to keep it.
	whyWidthMin = 32
	// changesShownMin is the number of lines reserved for changes. The details of findings get only the lines that are
	// left.
	changesShownMin = 4
)

// frame returns what --watch shows on a terminal. No line wraps, and the screen does not scroll: the table gets its
// lines first, and the other parts share the remaining ones.
func (w *statusWatch) frame(screen statusScreen) []string {
	lines := append(screen.roles(w.servers, w.verdict), "")
	lines = append(lines, w.leadership(screen.width)...)

	const footer = 2 // lines for the hint and for the cursor
	linesLeft := screen.height - footer - len(lines)
	findings := screen.findingsWithin(rootCauses(w.verdict.Findings), linesLeft-1-min(len(w.changes), changesShownMin))
	lines = append(lines, findings...)
	if shown := min(len(w.changes), linesLeft-len(findings)-1); shown > 0 {
		lines = append(lines, "")
		for _, change := range w.changes[len(w.changes)-shown:] {
			lines = append(lines, reflow.Clip(change, screen.width))
		}
	}
	lines = append(lines, reflow.Clip("Press q to quit.", screen.width))
	return lines[:min(len(lines), max(screen.height-1, 1))]
}

// leadership says who leads, why, and how many servers may stop.
func (w *statusWatch) leadership(width int) []string {
	text := w.describeLeader()
	leader := diagnosis.Leader(w.servers)
	if leader != nil && leader.Self != nil && leader.Self.Why != "" {
		text += ": " + leader.Self.Why
	}
	lines := wrap(wording.PrintableLine(text), width)
	if margin := leader.Margin(); margin != nil && len(margin.Servers) > 1 {
		lines = append(lines, wrap(describeMargin(margin), width)...)
	}
	return lines
}

// roles returns the table of 'zabkeeper status' with two more columns: each server's leader, and the reason for its
// role.
func (screen statusScreen) roles(servers []diagnosis.Server, verdict diagnosis.Verdict) []string {
	rows := statusCells(servers, diagnosis.Leader(servers))
	rows[0] = append(slices.Insert(rows[0], 2, "LEADER"), "WHY")
	for i := range servers {
		s := &servers[i]
		leader := "-"
		if number := positionOf(s).leader; number != 0 {
			leader = fmt.Sprint(serverzero.Shown(number, diagnosis.HasZero(servers)))
		} else if s.Role.Leads() && s.ID != 0 {
			leader = fmt.Sprint(serverzero.Shown(s.ID, diagnosis.HasZero(servers)))
		}
		rows[i+1] = append(slices.Insert(rows[i+1], 2, leader), wording.PrintableLine(roleReason(s)))
	}
	lines, _ := align(rows, 2)
	for _, droppable := range []string{"RTT", "VERSION", "CONNS", "LAG", "LAST ZXID"} {
		if strings.Index(lines[0], "WHY")+whyWidthMin <= screen.width {
			break
		}
		rows = withoutColumn(rows, droppable)
		lines, _ = align(rows, 2)
	}
	for i := range lines {
		lines[i] = reflow.Clip(lines[i], screen.width)
	}
	screen.paint(lines[1:], servers, verdict)
	return lines
}

func roleReason(s *diagnosis.Server) string {
	switch {
	case s.Failure != nil:
		return s.Failure.Evidence
	case s.Self != nil:
		return cmp.Or(s.Self.Why, s.Problem)
	}
	return s.Problem
}

// rootCauses returns the findings to show. If one of them is NoLeader, it leaves out those with the code NoService,
// because a missing leader explains why servers do not serve clients.
func rootCauses(all []diagnosis.Finding) []diagnosis.Finding {
	if !slices.ContainsFunc(all, func(f diagnosis.Finding) bool { return f.Code == diagnosis.NoLeader }) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(f diagnosis.Finding) bool { return f.Code == diagnosis.NoService })
}

// findingsWithin formats the findings so that they fit into the given height. The most urgent ones get a paragraph
// each, and one more line names the others.
func (screen statusScreen) findingsWithin(all []diagnosis.Finding, height int) []string {
	groups := byCode(all)
	paragraphs := make([][]string, len(groups))
	for i, group := range groups {
		paragraphs[i] = screen.findings(group)
		for j, line := range paragraphs[i] {
			if !strings.Contains(strings.TrimSpace(line), " ") { // one long word, such as a link, cannot be wrapped
				paragraphs[i][j] = reflow.Clip(line, screen.width)
			}
		}
	}
	for detailed := len(groups); detailed >= 0; detailed-- {
		lines := slices.Concat(paragraphs[:detailed]...)
		if detailed < len(groups) {
			var codes []string
			for _, group := range groups[detailed:] {
				codes = append(codes, string(group[0].Code))
			}
			rest := fmt.Sprintf("Run 'zabkeeper status' for: %s", strings.Join(codes, ", "))
			lines = append(lines, "", reflow.Clip(wording.PrintableLine(rest), screen.width))
		}
		if len(lines) <= height {
			return lines
		}
	}
	return nil
}
