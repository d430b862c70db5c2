package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestMedian(t *testing.T) {
	for _, c := range []struct {
		list []float64
		want float64
	}{{[]float64{3}, 3}, {[]float64{3, 1}, 2}, {[]float64{9, 1, 2}, 2}, {[]float64{4, 1, 2, 100}, 3}} {
		before := slices.Clone(c.list)
		if got := median(c.list); got != c.want || !slices.Equal(before, c.list) {
			t.Errorf("the median of %v is %v, want %v; afterwards %v", before, got, c.want, c.list)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		list := rapid.SliceOfN(rapid.Float64Range(-1e9, 1e9), 1, 30).Draw(t, "list")
		m, below, above := median(list), 0, 0
		for _, v := range list {
			if v < m {
				below++
			}
			if v > m {
				above++
			}
		}
		if 2*below > len(list) || 2*above > len(list) {
			t.Fatalf("%v has %d below and %d above %v", list, below, above, m)
		}
	})
}

func TestReadersCanCheckRatios(t *testing.T) {
	row := &tableRow{id: "time", digits: 1}
	for _, c := range []struct {
		name         string
		ours, theirs []float64
		want         string
	}{
		{"no runs of ours", nil, []float64{1}, ""},
		{"no runs of theirs", []float64{1}, nil, ""},
		{"medians, not rounds", []float64{20, 40, 30}, []float64{1, 10, 10}, "3.0x"},
		{"rounded figures", []float64{0.14}, []float64{1}, "0.10x"},
		{"overlapping runs", []float64{2.5, 1.4, 2.7}, []float64{1.9, 2, 4.4}, "level"},
		{"close medians", []float64{98}, []float64{97}, "level"},
	} {
		var runs []run
		for peer, figures := range map[string][]float64{zabkeeper: c.ours, zooKeeper: c.theirs} {
			for _, v := range figures {
				runs = append(runs, run{Peer: peer, Values: values{row.id: v}})
			}
		}
		s, _ := summaryOf(row, runs)
		require.Equal(t, c.want, ratioCell(row, &s, zooKeeper), c.name)
	}
}

// sample returns a report with a row in which zabkeeper is ahead, one in which it is behind, and one that
// failed.
func sample() *report {
	results := &report{Rounds: 3, Seconds: 5, Machine: machine{Date: "2026-01-02", Version: "1.2.3", Commit: "abc", CPU: "a <CPU>", Cores: 2,
		Versions: map[string]string{zooKeeper: "3.8", "java": `version "17"`}}}
	add := func(measure, peer string, round int, v values, failure string) {
		results.Runs = append(results.Runs, run{Measure: measure, Peer: peer, Round: round, At: "2026-01-02T03:04:05Z",
			Values: v, Error: failure})
	}
	for round := 1; round <= 3; round++ {
		add("set", zabkeeper, round, values{"set": float64(round) * 1e5, "set-p99": 10}, "")
		add("set", zooKeeper, round, values{"set": float64(round) * 1e4, "set-p99": 8}, "")
	}
	add("get", zabkeeper, 1, values{"get": 1e6}, "")
	add("get", zooKeeper, 1, nil, "it | `broke`\nquite")
	results.summarize()
	return results
}

func TestSummaries(t *testing.T) {
	results := sample()
	s, _ := results.row("set")
	if s.Medians[zabkeeper] != 2e5 || s.Ratio != 10 {
		t.Errorf("set: %+v", s)
	}
	if s, _ := results.row("set-p99"); s.Ratio != 1.25 {
		t.Errorf("set-p99: %+v", s)
	}
	if s, _ := results.row("get"); s.Ratio != 0 || s.Failed[zooKeeper] == "" {
		t.Errorf("get: %+v", s)
	}
	if _, ok := results.row("create"); ok {
		t.Error("the report has a row that was not measured")
	}
}

// TestJSONShape pins the names that programs rely on.
func TestJSONShape(t *testing.T) {
	path := filepath.Join(t.TempDir(), "latest.json")
	results := sample()
	require.NoError(t, results.write(path))
	b, err := os.ReadFile(path)
	require.NoError(t, err)
	var got struct {
		Machine map[string]any
		Rows    []map[string]any
		Runs    []map[string]any
	}
	require.NoError(t, json.Unmarshal(b, &got))
	has := func(m map[string]any, names ...string) {
		t.Helper()
		for _, name := range names {
			if _, ok := m[name]; !ok {
				t.Errorf("no %q in %v", name, m)
			}
		}
	}
	has(got.Machine, "date", "commit", "cpu", "cores", "memory_gb", "kernel", "disk", "sync_ms", "open_files_max",
		"versions")
	has(got.Rows[0], "row", "title", "unit", "medians", "ratio", "ranges")
	has(got.Runs[0], "measure", "peer", "round", "at", "others", "values")
	again, err := readReport(path)
	if err != nil || len(again.Runs) != len(results.Runs) || again.Rows[0].Ratio != results.Rows[0].Ratio {
		t.Errorf("%v: read back as %+v", err, again)
	}
}

// TestRowsAndMeasuresMatch checks the declarations of rows and measures.
func TestRowsAndMeasuresMatch(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range rows {
		_, known := measureOf(r.measure)
		if seen[r.id] || !known {
			t.Errorf("row %q: seen before %v, measure %q known %v", r.id, seen[r.id], r.measure, known)
		}
		seen[r.id] = true
	}
	for _, s := range sections {
		for _, r := range s.rows {
			require.True(t, seen[r.id], "the section %q names an unknown row", s.title)
		}
	}
	for _, m := range measures {
		if m.setup != nil && !slices.Contains(setups, m.setup) {
			t.Errorf("measure %q would never run, because its setup is not listed", m.id)
		}
	}
	for _, id := range measureIDs() {
		if !slices.ContainsFunc(rows, func(r tableRow) bool { return r.measure == id }) {
			t.Errorf("measure %q has no row", id)
		}
	}
}

func TestMistakesOnTheCommandLine(t *testing.T) {
	for _, c := range []struct{ args, says string }{
		{"--only sett", `unknown measure or row "sett"`}, {"--peers redis", `unknown peer "redis"`},
		{"--rounds 0", "at least one"},
		{"--seconds 0.1", "at least one"}, {"x", "only flags"}, {"--program ./missing", "--program: "},
		{"--scale 10", "needs --out"}, {"--only set", "needs --out"}, {"--peers zabkeeper", "needs --out"},
		{"--scale 0 --out x", "must be positive"},
	} {
		var output strings.Builder
		if _, err := parse(t.Context(), strings.Fields(c.args), &output); err == nil ||
			!strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", c.args, err)
		}
	}
}

func TestSelectMeasures(t *testing.T) {
	for ids, want := range map[string]int{"": len(measures), "get,set": 2, "set,cpu-write,set-p99": 1, "gap-million": 1,
		"memory-load,start-1000000": 2} {
		list, err := selectMeasures(splitList(ids))
		if err != nil || len(list) != want {
			t.Errorf("%q: %v, %d measures, want %d", ids, err, len(list), want)
		}
	}
}
