package wording

import "fmt"

// CounterSteps returns the end of a dry run's summary, about the steps that raise sequence counters. It is "" for none.
func CounterSteps(steps int64) string {
	if steps == 0 {
		return ""
	}
	return fmt.Sprintf("; would raise sequence counters in %s, which take %d writes", Plural(int(steps), "step"), 2*steps)
}
