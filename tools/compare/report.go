package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
)

// run is one run of a measure on a peer.
type run struct {
	Measure string  `json:"measure"`
	Peer    string  `json:"peer"`
	Round   int     `json:"round"` // from 1
	At      string  `json:"at"`
	Version string  `json:"version"`
	Commit  string  `json:"commit"`
	Seconds float64 `json:"seconds"`          // of measured load, unless the measure has its own duration
	Others  float64 `json:"others"`           // the highest share of the machine that other processes used
	Values  values  `json:"values,omitempty"` // by row
	Error   string  `json:"error,omitempty"`
	Machine string  `json:"machine,omitempty"` // where it ran; empty for the machine of the report
	Caveat  string  `json:"caveat,omitempty"`  // how its method differs from the one that the page describes
}

// summary summarizes all runs for a row.
type summary struct {
	Row     string             `json:"row"`
	Title   string             `json:"title"`
	Unit    string             `json:"unit,omitempty"`
	Medians map[string]float64 `json:"medians"` // by peer
	// Ranges has the lowest and highest figure of each peer.
	Ranges  map[string][2]float64 `json:"ranges"`
	Runs    int                   `json:"runs"` // of the peer with the fewest
	Version string                `json:"version"`
	Commit  string                `json:"commit"`
	Machine string                `json:"machine,omitempty"` // as in run
	// Ratio is zabkeeper's median divided by ZooKeeper's, both rounded as on the page; 0 if unknown.
	Ratio  float64           `json:"ratio,omitempty"`
	Floor  float64           `json:"floor,omitempty"`  // the same ratio, to floor's median
	Failed map[string]string `json:"failed,omitempty"` // by peer
}

// report is the content of latest.json.
type report struct {
	Machine machine   `json:"machine"`
	Rows    []summary `json:"rows"`
	Runs    []run     `json:"runs"`
}

// median returns the median of a list, which must not be empty.
func median(list []float64) float64 {
	s := slices.Sorted(slices.Values(list))
	n := len(s)
	return (s[(n-1)/2] + s[n/2]) / 2
}

// summarize computes the rows from the runs.
func (p *report) summarize() {
	p.Rows = nil
	for _, r := range rows() {
		if s, found := summaryOf(&r, p.Runs); found {
			p.Rows = append(p.Rows, s)
		}
	}
}

// summaryOf summarizes the runs for one row. The second result is false if there are none.
func summaryOf(r *tableRow, runs []run) (s summary, found bool) {
	s = summary{Row: r.id, Title: r.title, Unit: r.unit, Medians: map[string]float64{}, Ranges: map[string][2]float64{}}
	figures := map[string][]float64{}
	for _, entry := range runs {
		if entry.Measure != r.measure {
			continue
		}
		s.Version = entry.Version
		s.Commit = entry.Commit
		s.Machine = entry.Machine
		if entry.Error != "" {
			found = true
			if s.Failed == nil {
				s.Failed = map[string]string{}
			}
			s.Failed[entry.Peer] = entry.Error
		}
		if v, ok := entry.Values[r.id]; ok {
			found = true
			figures[entry.Peer] = append(figures[entry.Peer], v)
		}
	}
	for peer, list := range figures {
		s.Medians[peer] = median(list)
		s.Ranges[peer] = [2]float64{slices.Min(list), slices.Max(list)}
		s.Runs = min(cmp.Or(s.Runs, len(list)), len(list))
	}
	s.Ratio = s.ratioTo(zooKeeper, r)
	s.Floor = s.ratioTo(floor, r)
	return s, found
}

// ratioTo divides zabkeeper's median by a peer's. It uses the rounded figures that the page shows, so that a reader who
// divides them gets the same result. It returns 0 if either is missing.
func (s *summary) ratioTo(peer string, r *tableRow) float64 {
	theirs := r.shown(s.Medians[peer])
	if theirs == 0 {
		return 0
	}
	return r.shown(s.Medians[zabkeeper]) / theirs
}

// margin is the relative difference up to which two medians count as equal.
const margin = 0.03

// isLevelWith reports whether the runs do not tell zabkeeper and a peer apart.
func (s *summary) isLevelWith(peer string, r *tableRow) bool {
	ours, theirs := s.Ranges[zabkeeper], s.Ranges[peer]
	overlap := r.shown(ours[0]) <= r.shown(theirs[1]) && r.shown(theirs[0]) <= r.shown(ours[1])
	return overlap || math.Abs(s.ratioTo(peer, r)-1) <= margin
}

// mergeEarlier adds the runs of an earlier report for measures that were not taken again, if the report is from the
// same machine.
func (p *report) mergeEarlier(earlier *report) {
	if !earlier.Machine.comparableWith(&p.Machine) {
		return
	}
	p.Runs = slices.Clone(p.Runs)   // the caller keeps its own list
	versions := map[string]string{} // also of peers that only the earlier report has
	maps.Copy(versions, earlier.Machine.Versions)
	maps.Copy(versions, p.Machine.Versions)
	p.Machine.Versions = versions
	var retaken []string
	for _, entry := range p.Runs {
		retaken = append(retaken, entry.Measure)
	}
	for _, entry := range earlier.Runs {
		if _, known := measureOf(entry.Measure); known && !slices.Contains(retaken, entry.Measure) {
			p.Runs = append(p.Runs, entry)
		}
	}
	slices.SortStableFunc(p.Runs, func(a, b run) int {
		return slices.Index(measureIDs(), a.Measure) - slices.Index(measureIDs(), b.Measure)
	})
}

// moveTo converts a report from another machine into a report for machine m. Each run then names the machine that it
// really ran on.
func (p *report) moveTo(m *machine) {
	if p.Machine.comparableWith(m) {
		return
	}
	for i := range p.Runs {
		p.Runs[i].Machine = cmp.Or(p.Runs[i].Machine, p.Machine.String())
	}
	versions := p.Machine.Versions
	p.Machine = *m
	p.Machine.Versions = versions
}

// readReport reads a report. If the file does not exist, the report is empty.
func readReport(path string) (*report, error) {
	var results report
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &results, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &results)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the earlier report: %w; repair or remove it", err)
	}
	return &results, nil
}

func (p *report) write(path string) error {
	b, err := json.MarshalIndent(p, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}
