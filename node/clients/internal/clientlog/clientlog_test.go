package clientlog

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/counters"
)

type fixture struct {
	*Log
	now  time.Duration
	text strings.Builder
}

func newFixture() *fixture {
	f := new(fixture)
	f.Log = New(new(zerolog.New(&f.text)), new(counters.Counters), func() time.Duration { return f.now })
	return f
}

// lines returns how often a text has appeared since the last call.
func (f *fixture) lines(text string) int {
	defer f.text.Reset()
	f.Flush()
	return strings.Count(f.text.String(), text)
}

func TestRefusalsAreAllCountedButLoggedOnceAMinute(t *testing.T) {
	f := newFixture()
	for range 2 {
		for _, op := range []string{"getData", "getData", "multi"} {
			f.LogRefusal(ReplyTooLong, "10.0.0.1:5", Details{Subject: op})
		}
		require.Equal(t, 2, f.lines(`"metric":"large_replies_refused"`))
		f.now += Interval
	}
	require.EqualValues(t, 6, f.Counters().ReplyRefused.Load())
}

func TestNoticesHaveALimit(t *testing.T) {
	f := newFixture()
	for i := range linesMax + 10 {
		f.LogNotice(Notice{Message: "noticed", Who: fmt.Sprint(i)}, Request{})
	}
	require.Equal(t, linesMax, f.lines("noticed"))
	f.LogRefusal(LoginFailed, "10.0.0.1:5", Details{})
	require.Equal(t, 1, f.lines("could not log in"), "notices leave space for refusals")
	f.now += Interval
	require.Equal(t, 1, f.lines("further ones were suppressed"))
	require.True(t, f.LogNotice(Notice{Message: "noticed", Who: "0"}, Request{}))
	require.True(t, f.LogNotice(Notice{Message: "noticed", Who: "new"}, Request{}))
}
