package topscreen

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/cli/internal/operate/fullscreen"
	"github.com/zabkeeper/zabkeeper/cli/internal/reflow"
	"github.com/zabkeeper/zabkeeper/node/top"
)

var escapes = regexp.MustCompile("\x1b\\[[0-9;]*m")

// busyModel returns a model with many busy clients, one that leaks without traffic, and names that try to control the terminal.
func busyModel() *model {
	huge := top.Usage{Requests: 999_499, Writes: 99_999.6, Bytes: 999.6e6, Watches: 12e6, Ephemerals: 99_999, Stored: 5e12, Sessions: 1, Znodes: 3e9}
	r := &top.Report{
		Servers: []top.ServerState{{ID: 1, Role: "leader", Usage: &huge, TookMs: 1500}, {ID: 2, Problem: "no answer: it is down or cut off"}},
		Slowed:  slices.Repeat([]top.ThrottledClient{{Target: "digest:\x1b[2J", Rate: 10, LeftMs: 60_000, Servers: []uint32{1, 2}}}, 5),
	}
	r.Subtrees = []top.Row{{Path: "/", Usage: huge}, {Path: "/" + strings.Repeat("服务", 60), Usage: huge}, {Path: "/app\u202e\n"}}
	r.Addresses = []top.Row{{Address: "2001:db8:aaaa:bbbb:cccc:dddd:eeee:ffff", Usage: huge}}
	for i := range 40 {
		r.Clients = append(r.Clients, top.Row{Session: fmt.Sprintf("0x1%08x", i), Address: "10.0.0.8:4000", Requests: 100, Stored: 900, Sessions: 1})
	}
	r.Clients = append(r.Clients, top.Row{Session: "0x100000a2b3c40001", Address: "10.0.0.7:51712", Server: 2,
		Identities: []string{"digest:leak\x1b[2J\n", strings.Repeat("x", 200)}, Watches: 70_000, Stored: 9e6, Sessions: 1})
	query := top.Query{Path: "/"}
	return &model{report: r, query: query, reportQuery: query}
}

// typeKeys handles input as Run does, and returns the text of a screen of 80 by 24.
func (m *model) typeKeys(input string) (text string) {
	for _, k := range fullscreen.ParseKeys([]byte(input)) {
		m.press(k, m.draw(80, 24).rows)
	}
	m.reportQuery = m.query
	for _, l := range m.draw(80, 24).lines {
		text += reflow.Clip(l.String(), 80) + "\n"
	}
	return text
}

func TestEveryScreenFitsAndIsPrintable(t *testing.T) {
	m := busyModel()
	for _, input := range []string{"", "\t", strings.Repeat("j", 50), "\t", "\tjj\r", "?"} {
		m.typeKeys(input)
		for _, size := range [][2]int{{80, 24}, {200, 60}, {40, 12}, {1, 1}, {3, 9}} {
			lines := m.draw(size[0], size[1]).lines
			if len(lines) != size[1] {
				t.Errorf("%v after %q: %d lines", size, input, len(lines))
			}
			for _, l := range lines {
				if strings.ContainsAny(l.String(), "\x1b\n\u202e") {
					t.Errorf("%v after %q: %q controls the terminal", size, input, l)
				}
				if shown := escapes.ReplaceAllString(l.render(size[0], true), ""); reflow.Columns(shown) > size[0] {
					t.Errorf("%v after %q: %q is too wide", size, input, shown)
				}
			}
		}
		m.failure = errors.New("cannot reach\n" + strings.Repeat("any server ", 50))
	}
}

func TestPrintedTablesFitAndOmitNothing(t *testing.T) {
	lines := Lines(busyModel().report, "", 80)
	for _, l := range lines {
		if reflow.Columns(l) > 80 || strings.ContainsAny(l, "\x1b\n\u202e") {
			t.Errorf("%q is too wide, or controls the terminal", l)
		}
	}
	text := strings.Join(lines, "\n")
	if strings.Count(text, "服务") < 58 || !strings.Contains(text, "digest:leak") || !strings.Contains(text, "5.0 TB") {
		t.Errorf("something is missing:\n%s", text)
	}
}

func TestTheFirstScreenShowsALeakAmongBusyClients(t *testing.T) {
	if text := busyModel().typeKeys(""); !strings.Contains(text, "70000      0  9.0 MB  10.0.0.7 lea") {
		t.Errorf("the leak is not shown:\n%s", text)
	}
}

func TestKeys(t *testing.T) {
	for _, test := range []struct{ input, sort, path, shows string }{
		{"s", "requests", "/", "▼REQ/S"},
		{"\x1b[D", "stored", "/", "▼STORED"},
		{"3\x1bOC", "sessions", "/", "▼SESSIONS"},
		{"3s4", "", "/", "SUBTREE"},      // subtrees have no such column
		{"\x1b[1;4C", "", "/", "CLIENT"}, // the 4 is part of a key
		{"2" + strings.Repeat("\x1b[B", 41), "", "/", "0x100000a2b3c40001 at server 2: 10.0.0.7:51712 digest:leak"},
		{"\x1b[Zjjj\r", "", "/app\u202e\n", "Only the traffic below /app"},
		{"4jjj\r\x7f\x7f", "", "/", "SUBTREE"},
		{" ", "", "/", "paused at"},
		{"?", "", "/", "switch the view"},
		{"?s", "", "/", "CLIENT"},
	} {
		m := busyModel()
		text := m.typeKeys(test.input)
		if m.query.Sort != test.sort || m.query.Path != test.path || !strings.Contains(text, test.shows) {
			t.Errorf("%q: the query is %+v, and the screen should show %q:\n%s", test.input, m.query, test.shows, text)
		}
	}
}

func TestSessionsThatHaveLeftAreMarked(t *testing.T) {
	m := busyModel()
	m.report.Clients[0].Sessions = 0
	if text := m.typeKeys("2"); strings.Count(text, "(left)") != 1 {
		t.Errorf("one session has left:\n%s", text)
	}
}

func TestASortedTableSaysWhyItIsEmpty(t *testing.T) {
	m := busyModel()
	m.report.Clients = nil
	if text := m.typeKeys("2ss"); !strings.Contains(text, "none with writes above 0") {
		t.Errorf("there may be sessions that do not write:\n%s", text)
	}
}
