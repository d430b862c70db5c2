package linkprobe

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/clock"
)

var onePair = []Pair{{1, 2}}

func TestWhenALinkIsTried(t *testing.T) {
	var s Links
	dueAfter := func(d clock.Millis) bool {
		s.Update(s.now+d, 1, onePair)
		return len(s.Begin()) > 0
	}
	require.True(t, dueAfter(0))
	l := s.Of(1, 2)
	s.Demand()
	l.Finish("")
	require.True(t, l.Pending(), "that trial began before the demand")
	require.False(t, dueAfter(demandEvery-1))
	require.True(t, dueAfter(1))
	require.True(t, l.Pending())
	l.Finish("")

	require.False(t, dueAfter(goodEvery-1))
	require.True(t, dueAfter(1))
	require.False(t, l.Pending(), "no caller waits for a routine trial")
	l.Finish("at b:1: closed")
	require.Equal(t, "server 1 cannot connect to the leader_port of server 2 at b:1: closed", s.Obstacles())

	require.True(t, dueAfter(blockedEvery))
	require.False(t, dueAfter(goodEvery), "one trial at a time")
	require.True(t, l.Blocked())
	l.Finish("")
	require.Empty(t, s.Obstacles())
}

func TestResultsDoNotOutliveTheirServersOrEpoch(t *testing.T) {
	var s Links
	s.Update(0, 1, onePair)
	trial := s.Begin()[0]
	s.Update(1, 1, nil)
	s.Update(2, 1, onePair)
	trial.Finish("it was down")
	require.Empty(t, s.Obstacles())

	s.Begin()[0].Finish("closed")
	s.Update(3, 2, onePair)
	require.Empty(t, s.Obstacles())
}
