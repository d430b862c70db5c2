package delivery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
)

type socket struct {
	undelivered int
	hungUp      bool
}

func (s *socket) HungUp() bool          { return s.hungUp }
func (s *socket) UndeliveredBytes() int { return s.undelivered }

func answered(s *socket) *Tracker {
	t := new(Tracker)
	t.Init(new(output.Output), s)
	t.NoteWriteReply(0)
	return t
}

func TestClosedConnectionLingersUntilItsAnswersHaveArrived(t *testing.T) {
	s := &socket{undelivered: 10}
	tracker := answered(s)
	const closedAt = time.Minute
	tracker.BeforeClose(closedAt)
	require.True(t, tracker.MustLinger(closedAt+lingerMax-1))
	require.False(t, tracker.MustLinger(closedAt+lingerMax))
	s.undelivered = 0
	require.False(t, tracker.MustLinger(closedAt))
	tracker.NoteInputDropped(closedAt)
	require.True(t, tracker.MustLinger(closedAt), "a client that still sends would get a reset")
}

func TestWhichAbortsLoseAnswers(t *testing.T) {
	for _, test := range []struct {
		socket      socket
		writes      int
		stops, lost bool
	}{
		{socket{}, 1, false, true},
		{socket{undelivered: 1}, 0, true, true},
		{socket{undelivered: 1}, 0, false, false},
		{socket{undelivered: 1, hungUp: true}, 0, true, false},
		{socket{}, 0, true, false},
	} {
		tracker := answered(&test.socket)
		tracker.BeforeAbort(test.writes, test.stops)
		require.Equal(t, test.lost, tracker.LostWriteReply(), "%+v", test)
	}
}
