package wording

import "time"

// WholeTime is the layout of a time with its date, milliseconds and zone.
const WholeTime = "2006-01-02T15:04:05.000Z07:00"

// TimeLayout returns the layout of the time at the start of a line of output. The time of day is enough for someone who
// watches a terminal. Any other output may be read days later, or in another zone.
func TimeLayout(terminal bool) string {
	if terminal {
		return time.TimeOnly
	}
	return WholeTime
}
