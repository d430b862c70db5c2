package diagnosis

import (
	"fmt"
	"time"
)

// clockDifferenceMax is how far the clocks of servers may differ. The alert ZabkeeperClockDiffers has the same limit.
const clockDifferenceMax = 30 * time.Second

// Clock compares a server's wall clock with the clock of the program that queried the server.
type Clock struct {
	Ahead       time.Duration // negative if it is behind
	Uncertainty time.Duration
}

// CompareClock compares the time that a server reported with the local clock. The two time arguments say when the
// request was sent, and when its reply arrived. The result is nil if the server reported no time.
func CompareClock(self *Self, asked, answered time.Time) *Clock {
	if self.TimeMs == 0 {
		return nil
	}
	half := answered.Sub(asked) / 2
	return &Clock{Ahead: time.UnixMilli(self.TimeMs).Sub(asked.Add(half)), Uncertainty: half}
}

func (c *Clock) agreesWith(other *Clock) bool {
	return (c.Ahead - other.Ahead).Abs() <= clockDifferenceMax+c.Uncertainty+other.Uncertainty
}

// clockFindings names the servers whose clocks differ from those of most others.
func clockFindings(servers []Server) (findings []Finding) {
	reference := serverWithCommonTime(servers)
	for i := range servers {
		s := &servers[i]
		if s.Clock == nil || s.Clock.agreesWith(reference.Clock) {
			continue
		}
		difference := s.Clock.Ahead - reference.Clock.Ahead
		direction := "ahead of"
		if difference < 0 {
			direction = "behind"
		}
		// The difference is rounded, so that the text stays the same from one query to the next.
		f := Find(ClockDiffers, fmt.Sprintf("its clock is about %s %s that of server %d", difference.Abs().Round(10*time.Second), direction, reference.ID))
		f.Server = s.ID
		f.Address = s.Address
		findings = append(findings, f)
	}
	return findings
}

// serverWithCommonTime returns the server whose clock agrees with the most others, or nil if no server reported its
// time. The local clock may be wrong too, so it only breaks a tie.
func serverWithCommonTime(servers []Server) (reference *Server) {
	most := 0
	for i := range servers {
		s := &servers[i]
		if s.Clock == nil {
			continue
		}
		votes := 0
		for _, other := range servers {
			if other.Clock != nil && s.Clock.agreesWith(other.Clock) {
				votes += 2
			}
		}
		if s.Clock.agreesWith(&Clock{}) {
			votes++
		}
		if votes > most {
			most = votes
			reference = s
		}
	}
	return reference
}
