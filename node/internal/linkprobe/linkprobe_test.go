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
		s.SetTrackedPairs(s.now+d, 1, onePair)
		return len(s.BeginDueProbes()) > 0
	}
	require.True(t, dueAfter(0))
	l := s.Of(1, 2)
	s.RequestProbes()
	l.FinishProbe("")
	require.True(t, l.AwaitsRequestedProbe(), "that trial began before the demand")
	require.False(t, dueAfter(demandEvery-1))
	require.True(t, dueAfter(1))
	require.True(t, l.AwaitsRequestedProbe())
	l.FinishProbe("")

	require.False(t, dueAfter(goodEvery-1))
	require.True(t, dueAfter(1))
	require.False(t, l.AwaitsRequestedProbe(), "no caller waits for a routine trial")
	l.FinishProbe("at b:1: closed")
	require.Equal(t, "server 1 cannot connect to the leader_port of server 2 at b:1: closed", s.DescribeBlocked())

	require.True(t, dueAfter(blockedEvery))
	require.False(t, dueAfter(goodEvery), "one trial at a time")
	require.True(t, l.Blocked())
	l.FinishProbe("")
	require.Empty(t, s.DescribeBlocked())
}

func TestResultsDoNotOutliveTheirServersOrEpoch(t *testing.T) {
	var s Links
	s.SetTrackedPairs(0, 1, onePair)
	trial := s.BeginDueProbes()[0]
	s.SetTrackedPairs(1, 1, nil)
	s.SetTrackedPairs(2, 1, onePair)
	trial.FinishProbe("it was down")
	require.Empty(t, s.DescribeBlocked())

	s.BeginDueProbes()[0].FinishProbe("closed")
	s.SetTrackedPairs(3, 2, onePair)
	require.Empty(t, s.DescribeBlocked())
}
