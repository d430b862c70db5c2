package config

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// applyTiming applies initLimit and syncLimit, and then lines like timing.ping=20ms, which have precedence.
func (z *zooCfg) applyTiming() {
	z.applyTicks("initLimit", &z.config.Timing.InitLimit)
	z.applyTicks("syncLimit", &z.config.Timing.SyncLimit)
	settings := slices.DeleteFunc(z.config.settings(), func(s setting) bool { return !strings.HasPrefix(s.key, "timing.") })
	var keys []string
	for _, s := range settings {
		keys = append(keys, s.key)
	}
	for name, v := range z.valuesByName("timing.") {
		if i := slices.Index(keys, name); i < 0 {
			fix := "write a key of [timing] in sample.toml"
			if n := wording.Nearest(name, keys); n != "" {
				fix = "did you mean " + n + "?"
			}
			z.warn(v.property, "unknown key", fix)
		} else if what := settings[i].assign(v.value); what != "" {
			z.problem(v.property, what, settings[i].fix())
		}
	}
}

// applyTicks sets a limit that is written in ticks.
func (z *zooCfg) applyTicks(name string, limit *time.Duration) {
	v := z.values[name]
	switch ticks, written := v.parsed.(int64); {
	case !written || z.config.TickTime <= 0:
	case ticks <= 0:
		z.warn(v.property, fmt.Sprintf("out of range, using %v", *limit), "write a number of ticks above 0")
	default:
		*limit = time.Duration(min(ticks, max(1, int64(time.Hour/z.config.TickTime)))) * min(z.config.TickTime, time.Hour)
	}
}

// applyPriorities applies priority.N=P to the rows.
func (z *zooCfg) applyPriorities() {
	for name, v := range z.valuesByName("priority.") {
		priority, err := strconv.ParseUint(v.value, 10, 8)
		r := z.row(parseNumber(strings.TrimPrefix(name, "priority.")))
		switch {
		case err != nil || priority > PriorityMax:
			z.problem(v.property, "not a priority", fmt.Sprintf("write a number from 0 to %d", PriorityMax))
		// This is only a warning, because the members may have changed since the line was written, and the server must
		// still start.
		case r == nil || r.Observer:
			z.warn(v.property, "ignored: no voter has this number", "remove the line")
		default:
			r.Priority = int(priority)
		}
	}
}

// valuesByName yields the values whose names begin with a prefix, together with those names, and sorted by name. Unlike
// a key as the operator wrote it, a name does not include the "-Dzookeeper." of Java's command line.
func (z *zooCfg) valuesByName(prefix string) iter.Seq2[string, zooValue] {
	return func(yield func(string, zooValue) bool) {
		for _, name := range slices.Sorted(maps.Keys(z.values)) {
			if strings.HasPrefix(name, prefix) && !yield(name, z.values[name]) {
				return
			}
		}
	}
}
