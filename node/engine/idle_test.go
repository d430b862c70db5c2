package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestIdleServerSleepsUntilDue(t *testing.T) {
	for _, test := range []struct {
		beat       clock.Millis // of heartbeats and pings
		minSession time.Duration
		wakeUps    int // in a second
	}{
		{beat: 20, minSession: 4 * time.Second, wakeUps: 50},
		{beat: 50, minSession: 4 * time.Second, wakeUps: 20},
		{beat: 125, minSession: 4 * time.Second, wakeUps: 8},
		{beat: 1000, minSession: time.Minute, wakeUps: 8},
	} {
		m := bootMachine(t, vfs.NewMemory(), func(o *Options) {
			o.Replica.ElectionTiming.Heartbeat = test.beat
			o.Replica.Zab.Timing.Ping = test.beat
			o.MinSession = test.minSession
		}, Member{ID: 1, Voter: true})
		m.run(3 * time.Second)

		wakeUps := 0
		for end := m.now + time.Second; m.now < end; wakeUps++ {
			m.now = m.e.Step().At
		}
		require.Equal(t, test.wakeUps, wakeUps, "with a beat of %d ms", test.beat)
		require.Zero(t, m.e.totalProcessPause(m.now), "sleep must not count as a pause")
	}
}
