package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
)

// TestReapPace: removals are spread over each minute and do not exceed the limit, however often the leader
// ticks.
func TestReapPace(t *testing.T) {
	for _, c := range []struct {
		perMinute int
		tick      clock.Millis
	}{{10_000, 10}, {600, 10}, {60, 10}, {1, 10}, {1_000_000, 10}, {60, 7000}} {
		p := reapPace{from: 1000}
		removed, most := 0, 0
		for now := clock.Millis(1000); now < 61_000; now += c.tick {
			at := 0
			for p.due(now, c.perMinute) {
				p.done++
				at++
			}
			removed += at
			if now > 1000 {
				most = max(most, at)
			}
		}
		if removed > c.perMinute || removed < c.perMinute*8/10 {
			t.Errorf("%d a minute: %d were removed", c.perMinute, removed)
		}
		if fair := int(int64(c.perMinute)*int64(c.tick)/60_000) + 1; most > fair {
			t.Errorf("%d a minute: %d at once, want at most %d", c.perMinute, most, fair)
		}
	}
}
