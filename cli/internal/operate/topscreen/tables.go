package topscreen

import (
	"cmp"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// column is a number that the tables show.
type column struct {
	name           string // in top.Columns
	heading, short string
	format         func(float64) string
	value          func(*top.Usage) float64
}

func (c column) text(r *top.Row) string { return c.format(c.value(&r.Usage)) }

var (
	sessionsColumn = column{"sessions", "SESSIONS", "SESSIONS", count, func(u *top.Usage) float64 { return u.Sessions }}
	znodesColumn   = column{"znodes", "ZNODES", "ZNODES", count, func(u *top.Usage) float64 { return u.Znodes }}
	// usageColumns are in every table.
	usageColumns = []column{
		{"requests", "REQ/S", "REQ/S", count, func(u *top.Usage) float64 { return u.Requests }},
		{"writes", "WRITES/S", "WR/S", count, func(u *top.Usage) float64 { return u.Writes }},
		{"bytes", "BYTES/S", "BYTES/S", size, func(u *top.Usage) float64 { return u.Bytes }},
		{"watches", "WATCHES", "WATCHES", count, func(u *top.Usage) float64 { return u.Watches }},
		{"ephemerals", "EPHEMERALS", "EPHEM", count, func(u *top.Usage) float64 { return u.Ephemerals }},
		{"stored", "STORED", "STORED", size, func(u *top.Usage) float64 { return u.Stored }},
	}
)

// table is one of the lists of a report. Each row shows the table's first column, then the usageColumns, and then the
// row's name.
type table struct {
	first   column // has no name if the column is not numeric
	heading string // the heading of the column with the rows' names
	rows    func(*top.Report) []top.Row
	name    func(r *top.Row, whole bool) string
	details func(*top.Row) string // for the selected row
}

var sessions = &table{
	first:   column{heading: "SESSION", short: "SESSION"},
	heading: "CLIENT",
	rows:    func(r *top.Report) []top.Row { return r.Clients },
	name:    clientName,
	details: func(r *top.Row) string {
		if hasLeft(r) {
			return fmt.Sprintf("%s has ended, or has left server %d: %s", r.Session, r.Server, clientName(r, true))
		}
		return fmt.Sprintf("%s at server %d: %s", r.Session, r.Server, clientName(r, true))
	},
}

var addresses = &table{
	first:   sessionsColumn,
	heading: "ADDRESS",
	rows:    func(r *top.Report) []top.Row { return r.Addresses },
	name:    func(r *top.Row, _ bool) string { return r.Address },
	details: func(r *top.Row) string { return "To hold it back: zabkeeper top slow " + r.Address },
}

var subtrees = &table{
	first:   znodesColumn,
	heading: "SUBTREE",
	rows:    func(r *top.Report) []top.Row { return r.Subtrees },
	name:    func(r *top.Row, _ bool) string { return r.Path },
	details: func(r *top.Row) string { return r.Path },
}

// hasLeft reports whether a row has only the recent traffic of a session that is gone.
func hasLeft(r *top.Row) bool { return r.Session != "" && r.Sessions == 0 }

// clientName returns a client's address and identities. If the argument 'whole' is false, it saves space by omitting
// the port and the identities' schemes.
func clientName(r *top.Row, whole bool) string {
	address := cmp.Or(r.Address, "unknown")
	if whole {
		return strings.Join(append([]string{address}, r.Identities...), " ")
	}
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	names := []string{address}
	for _, identity := range r.Identities {
		_, id, _ := strings.Cut(identity, ":")
		names = append(names, id)
	}
	return strings.Join(names, " ")
}

// wideWidthMin is the smallest terminal width at which tables have long headings, and show the clients' full names.
const wideWidthMin = 110

// layout places the cells of all tables, so that their columns line up.
type layout struct {
	wide       bool
	wholeNames bool
	firstWidth int
	sort       string
}

// firstWidthMin is the width of the longest first-column heading, including the sort arrow. numberWidthMin is the width
// of the longest number.
const (
	firstWidthMin  = len(" SESSIONS")
	numberWidthMin = 5
)

func newLayout(r *top.Report, columns int, sort string) layout {
	l := layout{wide: columns >= wideWidthMin, wholeNames: columns >= wideWidthMin, firstWidth: firstWidthMin, sort: sort}
	for _, row := range r.Clients {
		l.firstWidth = max(l.firstWidth, len(row.Session))
	}
	return l
}

func (l layout) title(c column) string {
	if l.wide {
		return c.heading
	}
	return c.short
}

// cell aligns text on the right of a column.
func (l layout) cell(c column, text string) string {
	return spaces(max(len(l.title(c)), numberWidthMin)+2-reflow.Columns(text)) + text
}

func (l layout) firstCell(text string) string {
	return spaces(l.firstWidth-reflow.Columns(text)) + text
}

// sortHeading returns the heading of a column, which stands out if the rows are sorted by it.
func (l layout) sortHeading(c column) (style, string) {
	if c.name != "" && c.name == l.sort {
		return accent, "▼" + l.title(c)
	}
	return bold, l.title(c)
}

func (l layout) heading(t *table) line {
	s, title := l.sortHeading(t.first)
	heading := line{{s, l.firstCell(title)}}
	for _, c := range usageColumns {
		s, title = l.sortHeading(c)
		heading = append(heading, span{s, l.cell(c, title)})
	}
	return append(heading, span{bold, "  " + t.heading})
}

// numbers returns the text of a row without the name at its end.
func (l layout) numbers(t *table, r *top.Row) string {
	first := wording.PrintableLine(r.Session)
	if t.first.value != nil {
		first = t.first.text(r)
	}
	var text strings.Builder
	text.WriteString(l.firstCell(first))
	for _, c := range usageColumns {
		text.WriteString(l.cell(c, c.text(r)))
	}
	return text.String() + "  "
}

func (l layout) name(t *table, r *top.Row) string {
	name := wording.PrintableLine(t.name(r, l.wholeNames))
	if hasLeft(r) {
		return "(left) " + name
	}
	return name
}

func (l layout) row(t *table, r *top.Row) line {
	s := plain
	if hasLeft(r) {
		s = faint
	}
	return line{{s, l.numbers(t, r) + l.name(t, r)}}
}

// slowAnswer is the response time at which a server begins to be shown as slow.
const slowAnswer = 500 * time.Millisecond

func serverLines(servers []top.ServerState, columns int) []line {
	const format = "%6v  %-10s  %8s  %5s  %7s  %7s"
	lines := []line{lineOf(bold, format, "SERVER", "ROLE", "SESSIONS", "REQ/S", "BYTES/S", "WATCHES")}
	for _, s := range servers {
		u := s.Usage
		if u == nil {
			text := fmt.Sprintf("%6d  %s; its clients' traffic is missing", s.ID, wording.PrintableLine(s.Problem))
			lines = append(lines, wrap(red, text, columns)...)
			continue
		}
		l := lineOf(plain, format, s.ID, wording.PrintableLine(s.Role), count(u.Sessions), count(u.Requests), size(u.Bytes), count(u.Watches))
		if s.Role == "looking" {
			l[0].style = red
		}
		if s.TookMs >= slowAnswer.Milliseconds() {
			l = append(l, span{yellow, fmt.Sprintf("  answered after %d ms", s.TookMs)})
		}
		lines = append(lines, l)
	}
	return lines
}

func slowedLine(s top.ThrottledClient) line {
	left := (time.Duration(s.LeftMs) * time.Millisecond).Round(time.Second)
	return lineOf(yellow, "Slowed to %v/s for %v at servers %s: %s", s.Rate, left, strings.Trim(fmt.Sprint(s.Servers), "[]"), wording.PrintableLine(s.Target))
}

// Lines returns a whole report for a terminal of this width, without escape sequences. Long names get lines of their own.
func Lines(r *top.Report, sort string, columns int) (text []string) {
	l := newLayout(r, columns, sort)
	l.wholeNames = true
	lines := serverLines(r.Servers, columns)
	for _, s := range r.Slowed {
		lines = append(lines, wrap(plain, slowedLine(s).String(), columns)...)
	}
	for _, t := range views[0].tables {
		lines = append(lines, nil, l.heading(t))
		for _, row := range t.rows(r) {
			if whole := l.row(t, &row); reflow.Columns(whole.String()) <= columns {
				lines = append(lines, whole)
				continue
			}
			lines = append(lines, line{{plain, strings.TrimRight(l.numbers(t, &row), " ")}})
			const indent = "    └ " // so that no name can be mistaken for a row
			for _, part := range wrap(plain, l.name(t, &row), columns-reflow.Columns(indent)) {
				lines = append(lines, append(line{{plain, indent}}, part...))
			}
		}
	}
	for _, one := range lines {
		text = append(text, one.String())
	}
	return text
}
