package main

import (
	"encoding/json"
	"fmt"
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
	Others  float64 `json:"others"`           // the highest share of the machine that other processes used
	Values  values  `json:"values,omitempty"` // by row
	Error   string  `json:"error,omitempty"`
}

// summary summarizes all runs for a row.
type summary struct {
	Row     string             `json:"row"`
	Title   string             `json:"title"`
	Unit    string             `json:"unit,omitempty"`
	Medians map[string]float64 `json:"medians"` // by peer
	// Ranges has the lowest and highest figure of each peer.
	Ranges map[string][2]float64 `json:"ranges"`
	// Ratio is zabkeeper's median divided by ZooKeeper's, both rounded as on the page; 0 if unknown.
	Ratio  float64           `json:"ratio,omitempty"`
	Floor  float64           `json:"floor,omitempty"`  // the same ratio, to floor's median
	Failed map[string]string `json:"failed,omitempty"` // by peer
}

// report is the content of latest.json: one comparison, of one build on one machine.
type report struct {
	Machine machine   `json:"machine"`
	Rounds  int       `json:"rounds"`
	Seconds float64   `json:"seconds"` // of measured load, unless a measure has its own duration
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
	for _, r := range rows {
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

func readReport(path string) (*report, error) {
	var results report
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &results)
	}
	if err != nil {
		return nil, fmt.Errorf("read the results: %w", err)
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
