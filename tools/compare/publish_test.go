package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/BurntSushi/toml"
)

func TestHandWrittenTextIsKept(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[a-z |\n#<>!-]{0,60}`)
		before, old, behind, fresh := text.Draw(t, "before"), text.Draw(t, "old"), text.Draw(t, "behind"), text.Draw(t,
			"new")
		page := before + markerBegin + old + markerEnd + behind
		got, err := replaceGenerated(page, fresh)
		if err != nil || !strings.HasPrefix(got, before+markerBegin) || !strings.HasSuffix(got, markerEnd+behind) ||
			!strings.Contains(got, strings.TrimSpace(fresh)) {
			t.Fatalf("%v: %q became %q", err, page, got)
		}
		if again, err := replaceGenerated(got, fresh); err != nil || again != got {
			t.Fatalf("%v: the second replacement changed %q to %q", err, got, again)
		}
	})
	for _, page := range []string{"", markerBegin, markerEnd, markerEnd + markerBegin,
		markerBegin + markerEnd + markerEnd, markerBegin + markerBegin + markerEnd} {
		if got, err := replaceGenerated(page, "x"); !errors.Is(err, errMarkers) {
			t.Errorf("%q became %q, %v", page, got, err)
		}
	}
}

func TestMarkdown(t *testing.T) {
	text := markdown(sample(), map[string]string{"set-p99": "Batches wait for the sync."})
	for _, want := range []string{
		"|  | zabkeeper | ZooKeeper | to ZooKeeper |\n|---|---|---|---|\n",
		"| set 50x10 | 200,000/s<br>(100,000–300,000) | 20,000/s<br>(10,000–30,000) | 10x |\n",
		"| set 50x10, p99 | 10.0 ms | 8.0 ms | 1.2x |\n",
		"| get 50x10 | 1,000,000/s | failed |  |\n",
		"- **set 50x10, p99**: zabkeeper is behind ZooKeeper. Batches wait for the sync.\n",
		"- ZooKeeper, get, round 1: `it | 'broke' quite`\n",
		"median of 3 rounds, with loads of 5 s",
		"on 2 cores of a <CPU>", "on version 17", "on 2026-01-02", "1.2.3 at commit `abc`",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	if text := markdown(sample(), nil); !strings.Contains(text, "is behind ZooKeeper. The reason is not known yet.") {
		t.Errorf("a row without a note is missing:\n%s", text)
	}
}

func TestRowWithoutATableIsNamedOnlyIfBehind(t *testing.T) {
	for ours, isNamed := range map[float64]bool{1: true, 3: false} {
		results := &report{Runs: []run{{Measure: "create", Peer: zabkeeper, Values: values{"create": ours}},
			{Measure: "create", Peer: zooKeeper, Values: values{"create": 2}}}}
		results.summarize()
		text := markdown(results, map[string]string{"create": "A note."})
		require.Equal(t, isNamed, strings.Contains(text, "create 200x10"), text)
	}
}

func TestOverlappingRunsAreNotBehind(t *testing.T) {
	row := &tableRow{digits: 1, lowerIsBetter: true}
	s := &summary{Ratio: 1.07, Medians: map[string]float64{zabkeeper: 4.4, zooKeeper: 4.1},
		Ranges: map[string][2]float64{zabkeeper: {4.0, 4.5}, zooKeeper: {3.9, 4.2}}}
	require.Empty(t, betterPeer(row, s))
	s.Ranges[zabkeeper] = [2]float64{4.3, 4.5}
	require.Equal(t, zooKeeper, betterPeer(row, s))
}

func TestFiguresAndRatiosAsText(t *testing.T) {
	for v, want := range map[float64]string{1.0 / 12: "0.083x", 0.2: "0.20x", 0.15: "0.15x", 0.996: "1.0x", 9.96: "10x", 123: "123x",
		5.83: "5.8x", 5: "5.0x", 19.6: "20x"} {
		if got := (&tableRow{unit: ratioUnit}).format(v); got != want {
			t.Errorf("ratio %v: %q, want %q", v, got, want)
		}
	}
	for _, c := range []struct {
		v      float64
		digits int
		want   string
	}{{999, 0, "999"}, {1000, 0, "1,000"}, {-1234567.89, 1, "-1,234,567.9"}, {0.0371, 3, "0.037"}} {
		if got := formatNumber(c.v, c.digits); got != c.want {
			t.Errorf("%v: %q, want %q", c.v, got, c.want)
		}
	}
}

// TestChartScales: rows that share a scale can be compared, and others are as long as possible.
func TestChartScales(t *testing.T) {
	p := &report{Rows: []summary{{Row: "cpu-10000", Medians: map[string]float64{zabkeeper: 5}},
		{Row: "cpu-1000000", Medians: map[string]float64{zabkeeper: 10}},
		{Row: "start-10000", Medians: map[string]float64{zabkeeper: 70}}}}
	s := &section{rows: growthRows()}
	for _, r := range s.rows {
		if got, want := s.scaleMax(&r, p), map[string]float64{"cpu": 10, "start": 70}[r.scale]; got != want {
			t.Errorf("%s: the scale ends at %v, want %v", r.id, got, want)
		}
	}
}

// TestChartsAreWellFormed parses every chart, with bars of every size.
func TestChartsAreWellFormed(t *testing.T) {
	results := sample()
	drawn := 0
	for _, s := range sections {
		text, ok := chart(&s, results)
		if !ok {
			continue
		}
		drawn++
		mustBeWellFormed(t, text)
		if !strings.Contains(text, "prefers-color-scheme:dark") || !strings.Contains(text, `class="zookeeper"`) {
			t.Errorf("%s: no colours for dark pages, or no bar for ZooKeeper:\n%s", s.chart, text)
		}
	}
	if drawn != 2 {
		t.Errorf("got %d charts, want 2", drawn)
	}
	odd := section{title: `<&">`, chart: "odd", rows: []tableRow{{id: "set", title: "a < b & c"}}}
	results.Rows[0].Medians = map[string]float64{zabkeeper: 0, zooKeeper: -1}
	text, _ := chart(&odd, results)
	mustBeWellFormed(t, text)
}

func mustBeWellFormed(t *testing.T, text string) {
	t.Helper()
	d := xml.NewDecoder(strings.NewReader(text))
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, text)
		}
		e, ok := token.(xml.StartElement)
		for _, a := range e.Attr {
			if ok && strings.HasPrefix(a.Value, "-") {
				t.Errorf("%s has %s=%s", e.Name.Local, a.Name.Local, a.Value)
			}
		}
	}
}

func TestPublish(t *testing.T) {
	out := t.TempDir()
	page := filepath.Join(out, "benchmarks.md")
	handWritten := "\n## What the profiles said\n\nBy hand.\n"
	err := os.WriteFile(page, []byte("# Title\n"+markerBegin+"\noutdated figures\n"+markerEnd+handWritten),
		0o644)
	require.NoError(t, err)
	require.NoError(t, publish(out, sample(), nil))
	b, err := os.ReadFile(page)
	if text := string(b); err != nil || !strings.HasPrefix(text, "# Title\n") || !strings.HasSuffix(text, handWritten) ||
		strings.Contains(text, "outdated figures") {
		t.Errorf("%v:\n%s", err, b)
	}
	files, err := filepath.Glob(filepath.Join(out, "benchmarks", "*"))
	for i := range files {
		files[i] = filepath.Base(files[i])
	}
	if want := []string{"latency.svg", "latest.json", "throughput.svg"}; err != nil || !slices.Equal(files, want) {
		t.Errorf("%v, %v; want %v", files, err, want)
	}
	// Every picture that the page shows must exist.
	for line := range strings.Lines(string(b)) {
		if _, rest, ok := strings.Cut(line, "](benchmarks/"); ok && strings.HasPrefix(line, "!") &&
			!slices.Contains(files, strings.TrimSuffix(strings.TrimSpace(rest), ")")) {
			t.Errorf("no picture for %s", line)
		}
	}
}

// TestBenchmarkPageIsCurrent: the page shows what latest.json has, and every note has a row there.
func TestBenchmarkPageIsCurrent(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/benchmarks.md")
	require.NoError(t, err)
	results, err := readReport("../../docs/reference/benchmarks/latest.json")
	require.NoError(t, err)
	var notes map[string]string
	_, err = toml.DecodeFile("../../docs/reference/benchmarks/notes.toml", &notes)
	require.NoError(t, err)
	results.summarize()
	for row := range notes {
		if _, ok := results.row(row); !ok {
			t.Errorf("there is a note about %s, but the page has no such row", row)
		}
	}
	readme, err := os.ReadFile("../../README.md")
	require.NoError(t, err)
	for text, generated := range map[string]string{string(page): markdown(results, notes), string(readme): headline(results)} {
		want, err := replaceGenerated(text, generated)
		require.NoError(t, err)
		if want != text {
			t.Error("the page or the README is outdated: run 'go run ./tools/compare --page'")
		}
	}
	require.Equal(t, len(headlineRows)+2, strings.Count(headline(results), "\n"), "every headline has figures")
}
