package main

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// markdown returns the generated part of the page.
func markdown(p *report, notes map[string]string) string {
	var b strings.Builder
	b.WriteString(headline(p))
	b.WriteString("\nA cell below has the median of the rounds, and under it the lowest and the highest. " +
		"[The data file](benchmarks/latest.json) has more rows.\n")
	for _, s := range sections {
		writeSection(&b, &s, p)
	}
	writeConditions(&b, p)
	writeNotes(&b, p, notes)
	writeFailures(&b, p)
	return b.String()
}

// writeSection writes a chart and a table with the rows and columns that have figures.
func writeSection(b *strings.Builder, s *section, results *report) {
	table := [][]string{slices.Concat([]string{""}, peerNames, []string{"to ZooKeeper", "to floor"})}
	for _, r := range s.rows {
		if sum, ok := results.row(r.id); ok {
			table = append(table, cells(&r, sum))
		}
	}
	if len(table) == 1 {
		return
	}
	fmt.Fprintf(b, "\n## %s\n\n", s.title)
	if _, ok := chart(s, results); ok {
		fmt.Fprintf(b, "![%s](benchmarks/%s.svg)\n\n", s.title, s.chart)
	}
	lines := make([]string, len(table)+1)
	for column, head := range table[0] {
		if !slices.ContainsFunc(table[1:], func(row []string) bool { return row[column] != "" }) {
			continue
		}
		lines[0] += "| " + peerTitle(head) + " "
		lines[1] += "|---"
		for i, row := range table[1:] {
			lines[i+2] += "| " + row[column] + " "
		}
	}
	b.WriteString(strings.Join(lines, "|\n") + "|\n")
}

func cells(r *tableRow, s *summary) []string {
	list := []string{r.title}
	for _, peer := range peerNames {
		list = append(list, figureCell(r, s, peer))
	}
	return append(list, ratioCell(r, s, zooKeeper), ratioCell(r, s, floor))
}

func figureCell(r *tableRow, s *summary, peer string) string {
	ends, measured := s.Ranges[peer]
	switch {
	case measured && ends[0] < ends[1]:
		return fmt.Sprintf("%s<br>(%s–%s)", r.format(s.Medians[peer]), r.number(ends[0]), r.number(ends[1]))
	case measured:
		return r.format(s.Medians[peer])
	case s.Failed[peer] != "":
		return "failed"
	}
	return ""
}

func ratioCell(r *tableRow, s *summary, peer string) string {
	ratio := s.ratioTo(peer, r)
	switch {
	case ratio == 0:
		return ""
	case s.isLevelWith(peer, r):
		return "level"
	}
	return (&tableRow{unit: ratioUnit}).format(ratio)
}

// shown returns a figure of the row, rounded as on the page.
func (r *tableRow) shown(v float64) float64 {
	rounded, _ := strconv.ParseFloat(strings.ReplaceAll(r.number(v), ",", ""), 64) // r.number returns a valid number
	return rounded
}

// number formats a figure of the row. A ratio has two significant digits, or more from 100 on: 20, 5.0, 0.083.
func (r *tableRow) number(v float64) string {
	if r.unit != ratioUnit || v <= 0 {
		return formatNumber(v, r.digits)
	}
	return formatNumber(v, max(0, 1-int(math.Floor(math.Log10(v/0.995))))) // 0.996 is 1.0, not 1.00
}

// format formats a figure of the row with its unit.
func (r *tableRow) format(v float64) string {
	switch text := r.number(v); r.unit {
	case "", perSecondUnit, ratioUnit:
		return text + r.unit
	default:
		return text + " " + r.unit
	}
}

// formatNumber formats a number with commas and the given number of decimal places.
func formatNumber(v float64, digits int) string {
	return message.NewPrinter(language.English).Sprintf("%.*f", digits, v)
}

// writeConditions describes how the figures were measured.
func writeConditions(b *strings.Builder, results *report) {
	m := &results.Machine
	b.WriteString("\n## How the figures were measured\n\n")
	fmt.Fprintf(b, "All come from one run of `make bench-compare` on %s, on %s.\n", m.Date, m.String())
	fmt.Fprintf(b, "Other processes used at most %.0f %% of the machine.\n", 100*results.mostOfOthers())
	fmt.Fprintf(b, "Versions: zabkeeper %s at commit `%s`, built with %s", m.Version, m.Commit, m.Versions["go"])
	if v := m.Versions[zooKeeper]; v != "" {
		fmt.Fprintf(b, "; ZooKeeper %s on %s", v,
			strings.ReplaceAll(m.Versions["java"], `"`, ""))
	}
	b.WriteString(".\n")
	if slices.Contains(results.peers(), floor) {
		b.WriteString("`floor` is a program that only orders writes, syncs them on three members, and answers: what no " +
			"replicated server can avoid.\n")
	}
	fmt.Fprintf(b, methodText, 100*margin)
}

const methodText = `
Three servers of each kind and the load generator share the machine. zabkeeper and ZooKeeper each have their own defaults, but no limit
on connections. Values have 100 bytes unless a row says otherwise. Memory is that of the server that uses the most.

A ratio is zabkeeper's median divided by the other one, as the table shows them. More is better for rates, and less is better for time
and memory. **Level** means that the rounds do not tell the two apart: their ranges overlap, or their medians differ by at most %.0f %%.
`

// mostOfOthers returns the highest share of the machine that other processes used. Only measures with a setup count, because
// some of the others kill servers, whose CPU time is then unknown.
func (p *report) mostOfOthers() (share float64) {
	for _, entry := range p.Runs {
		if m, _ := measureOf(entry.Measure); m.setup != nil {
			share = max(share, entry.Others)
		}
	}
	return share
}

// writeNotes explains figures. It lists every row in which zabkeeper is behind another server, even if the reason
// is unknown, or if no table shows the row. The peer floor does not count as a server.
func writeNotes(b *strings.Builder, p *report, notes map[string]string) {
	var lines []string
	for _, r := range rows {
		s, ok := p.row(r.id)
		if !ok {
			continue
		}
		if peer := betterPeer(&r, s); peer != "" {
			reason := cmp.Or(notes[r.id], "The reason is not known yet.")
			lines = append(lines, fmt.Sprintf("- **%s**: zabkeeper is behind %s. %s\n", r.title, peerTitle(peer), reason))
		} else if notes[r.id] != "" && r.isOnThePage() {
			lines = append(lines, fmt.Sprintf("- **%s**: %s\n", r.title, notes[r.id]))
		}
	}
	if len(lines) > 0 {
		b.WriteString("\n## Notes on the figures\n\n" + strings.Join(lines, ""))
	}
}

// betterPeer returns a peer with a better figure than zabkeeper, or "".
func betterPeer(r *tableRow, s *summary) string {
	v, ok := s.Medians[zabkeeper]
	for _, peer := range peerNames {
		if o, measured := s.Medians[peer]; ok && measured && peer != floor && r.better(o, v) && !s.isLevelWith(peer, r) {
			return peer
		}
	}
	return ""
}

// failureChars limits the length of an error on the page. latest.json has the complete text.
const failureChars = 300

func writeFailures(b *strings.Builder, p *report) {
	var lines []string
	for _, entry := range p.Runs {
		if entry.Error == "" {
			continue
		}
		text := strings.Join(strings.Fields(entry.Error), " ")
		if len(text) > failureChars {
			text = strings.ToValidUTF8(text[:failureChars], "") + "..."
		}
		lines = append(lines, fmt.Sprintf("- %s, %s, round %d: `%s`\n", peerTitle(entry.Peer), entry.Measure, entry.Round,
			strings.ReplaceAll(text, "`", "'")))
	}
	if len(lines) > 0 {
		b.WriteString("\n## Failed runs\n\n" + strings.Join(lines, ""))
	}
}

func (p *report) row(id string) (*summary, bool) {
	i := slices.IndexFunc(p.Rows, func(s summary) bool { return s.Row == id })
	if i < 0 {
		return nil, false
	}
	return &p.Rows[i], true
}

// peers returns the peers that have at least one run, in the order of the table.
func (p *report) peers() []string {
	return slices.DeleteFunc(slices.Clone(peerNames), func(peer string) bool {
		return !slices.ContainsFunc(p.Runs, func(entry run) bool { return entry.Peer == peer })
	})
}

func measureOf(id string) (measure, bool) {
	i := slices.Index(measureIDs(), id)
	if i < 0 {
		return measure{}, false
	}
	return measures[i], true
}

func peerTitle(peer string) string {
	if peer == zooKeeper {
		return "ZooKeeper"
	}
	return peer
}
