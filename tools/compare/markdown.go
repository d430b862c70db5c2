package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// markdown returns the generated part of the page.
func markdown(p *report, notes map[string]string) string {
	var b strings.Builder
	peers := p.peers()
	writeConditions(&b, p)
	for _, s := range sections {
		var lines []string
		for _, r := range s.rows {
			if sum, there := p.row(r.id); there {
				lines = append(lines, tableLine(&r, sum, peers))
			}
		}
		if len(lines) == 0 {
			continue
		}
		fmt.Fprintf(&b, "\n### %s\n\n", s.title)
		if _, any := chart(&s, p); any {
			fmt.Fprintf(&b, "![%s](benchmarks/%s.svg)\n\n", s.title, s.chart)
		}
		b.WriteString("| |")
		for _, peer := range peers {
			b.WriteString(" " + peerTitle(peer) + " |")
		}
		b.WriteString(" to ZooKeeper |")
		columns := len(peers) + 1
		if slices.Contains(peers, floor) {
			b.WriteString(" to floor |")
			columns++
		}
		b.WriteString("\n|---|" + strings.Repeat("---|", columns) + "\n")
		b.WriteString(strings.Join(lines, ""))
	}
	writeNotes(&b, p, notes)
	writeFailures(&b, p)
	return b.String()
}

func tableLine(r *tableRow, s *summary, peers []string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s |", r.title)
	for _, peer := range peers {
		v, there := s.Medians[peer]
		switch {
		case there:
			b.WriteString(" " + r.show(v) + " |")
		case s.Failed[peer] != "":
			b.WriteString(" failed |")
		default:
			b.WriteString(" |")
		}
	}
	fmt.Fprintf(&b, " %s |", ratioText(s.Ratio))
	if slices.Contains(peers, floor) {
		fmt.Fprintf(&b, " %s |", ratioText(s.Floor))
	}
	return b.String() + "\n"
}

// ratioText formats a ratio with two significant digits at least: 20x, 5.8x, 0.083x.
func ratioText(v float64) string {
	switch {
	case v == 0:
		return ""
	case v < 10:
		return strconv.FormatFloat(v, 'g', 2, 64) + "x"
	}
	return strconv.FormatFloat(v, 'f', 0, 64) + "x"
}

// show formats a figure of the row with its unit.
func (r *tableRow) show(v float64) string {
	switch text := grouped(v, r.digits); r.unit {
	case "", perSecondUnit:
		return text + r.unit
	default:
		return text + " " + r.unit
	}
}

// grouped formats a number with commas and the given number of decimal places.
func grouped(v float64, digits int) string {
	return message.NewPrinter(language.English).Sprintf("%.*f", digits, v)
}

// writeConditions describes how the figures were measured.
func writeConditions(b *strings.Builder, p *report) {
	m := &p.Machine
	fmt.Fprintf(b, "Measured by `make bench-compare` on %s. %s, at most %d open files for a process.\n", dates(p),
		m.String(), m.Files)
	fmt.Fprintf(b, "Versions: zabkeeper %s, built with %s", strings.Join(commits(p), " and "), m.Versions["go"])
	if v := m.Versions[zooKeeper]; v != "" {
		fmt.Fprintf(b, "; ZooKeeper %s (Debian) with its default heap on %s", v,
			strings.ReplaceAll(m.Versions["java"], `"`, ""))
	}
	if v := m.Versions[etcd]; v != "" {
		fmt.Fprintf(b, "; etcd %s (Debian), reads linearizable, with its own client", v)
	}
	b.WriteString(".\n")
	if slices.Contains(p.peers(), floor) {
		b.WriteString("`floor` is a program that only orders writes, syncs them on three members, and answers: what no " +
			"replicated server can avoid.\n")
	}
	b.WriteString("\nThree servers of each kind and the load generator share the machine. Under load the peers " +
		"take turns in every\n" +
		"measure of every round. Each has an ensemble that was warmed up, and that idles between its turns.\n" +
		"zabkeeper and ZooKeeper use the same `zoo.cfg`: the defaults, but no limit on connections. Values have 100 " +
		"bytes\n" +
		"unless a row says otherwise. Figures are medians. A ratio is zabkeeper's figure divided by the other one, as the median of\n" +
		"the rounds: more is better for rates, and less for time and memory. Memory is that\n" +
		"of the server that uses the most. A cold start finds its files in the page cache.\n")
	rounds, seconds, others := 0, 0.0, 0.0
	for _, u := range p.Runs {
		if m, known := measureOf(u.Measure); known && m.when != alone {
			rounds, seconds = max(rounds, u.Round), max(seconds, u.Seconds)
			others = max(others, u.Others) // other measures kill servers, whose CPU time is then unknown
		}
	}
	if rounds > 0 {
		fmt.Fprintf(b, "Up to %d rounds of %g s of load. ", rounds, seconds)
	}
	fmt.Fprintf(b, "Other processes used at most %.0f %% of the machine.\n", 100*others)
}

func dates(p *report) string {
	var days []string
	for _, u := range p.Runs {
		if day, _, ok := strings.Cut(u.At, "T"); ok {
			days = append(days, day)
		}
	}
	if len(days) == 0 {
		return p.Machine.Date
	}
	if a, z := slices.Min(days), slices.Max(days); a != z {
		return a + " to " + z
	}
	return days[0]
}

func commits(p *report) []string {
	var list []string
	for _, u := range p.Runs {
		list = append(list, "`"+u.Commit+"`")
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// writeNotes explains figures. It lists every row in which zabkeeper is behind another server, even if the reason
// is unknown. Floor is no server.
func writeNotes(b *strings.Builder, p *report, notes map[string]string) {
	var lines []string
	for _, r := range rows() {
		s, there := p.row(r.id)
		if !there {
			continue
		}
		text := notes[r.id]
		if peer := behind(&r, s); peer != "" {
			text = fmt.Sprintf("zabkeeper is behind %s. %s", peerTitle(peer), cmp.Or(text, "The reason is not known yet."))
		}
		if text != "" {
			lines = append(lines, fmt.Sprintf("- **%s**: %s\n", r.title, text))
		}
	}
	if len(lines) > 0 {
		b.WriteString("\n### Notes on the figures\n\n" + strings.Join(lines, ""))
	}
}

// behind returns a peer with a better figure than zabkeeper, or "".
func behind(r *tableRow, s *summary) string {
	v, there := s.Medians[zabkeeper]
	for _, peer := range peerNames {
		if o, measured := s.Medians[peer]; there && measured && peer != zabkeeper && peer != floor && r.better(o, v) {
			return peer
		}
	}
	return ""
}

// failureChars limits the length of an error on the page. latest.json has the complete text.
const failureChars = 300

func writeFailures(b *strings.Builder, p *report) {
	var lines []string
	for _, u := range p.Runs {
		if u.Error == "" {
			continue
		}
		text := strings.Join(strings.Fields(u.Error), " ")
		if len(text) > failureChars {
			text = strings.ToValidUTF8(text[:failureChars], "") + "..."
		}
		lines = append(lines, fmt.Sprintf("- %s, %s, round %d: `%s`\n", peerTitle(u.Peer), u.Measure, u.Round,
			strings.ReplaceAll(text, "`", "'")))
	}
	if len(lines) > 0 {
		b.WriteString("\n### Failed runs\n\n" + strings.Join(lines, ""))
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
		return !slices.ContainsFunc(p.Runs, func(u run) bool { return u.Peer == peer })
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
