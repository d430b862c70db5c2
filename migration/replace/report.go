package replace

import (
	"fmt"
	"strings"
	"time"
)

// waitingReportEvery is how often Ensemble.Waiting is called.
const waitingReportEvery = time.Second

// reportSituation reports what the operator should do next, and logs that advice if it has changed.
func (s *server) reportSituation() {
	if time.Since(s.lastReportAt) < waitingReportEvery {
		return
	}
	s.lastReportAt = time.Now()
	situation := s.core.Situation()
	text := situation.Next
	if situation.Leader != 0 {
		text = fmt.Sprintf("server %d, a ZooKeeper, leads the ensemble; next: %s", s.ensemble.Theirs(situation.Leader), text)
	}
	if s.ensemble.Leader == nil && len(situation.Missing) > 0 {
		text = fmt.Sprintf("a majority of the servers must run zabkeeper instead of ZooKeeper; missing: %v", situation.Missing)
	}
	if situation.Leader != 0 && s.ensemble.Unserved != nil {
		if err := s.ensemble.Unserved(); err != nil {
			text = err.Error()
		}
	}
	if err := s.checkMembersAreCurrent(); err != nil {
		text = err.Error()
	}
	var problems []string
	for _, id := range situation.Missing {
		if p := s.links.problems[id].text; p != "" {
			problems = append(problems, fmt.Sprintf("server %d %s", id, p))
		}
	}
	if len(problems) > 0 {
		text += " (" + strings.Join(problems, ", ") + ")"
	}
	if s.ensemble.Waiting != nil {
		s.ensemble.Waiting(text)
	}
	if text == s.lastReport {
		return
	}
	s.lastReport = text
	s.Log.Info().Any("zabkeeper", situation.Replaced).Any("zookeeper", situation.ZooKeepers).Any("missing", situation.Missing).
		Bool("tolerates_a_failure", situation.Tolerates).Msg(text)
}
