package tracing

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// watcher reads a Recorder whose clock the test sets.
type watcher struct {
	*Recorder
	clock  time.Time
	cursor Cursor
}

func newWatcher() *watcher {
	w := &watcher{Recorder: &Recorder{}, clock: time.Unix(1000, 0)}
	w.now = func() time.Time { return w.clock }
	w.read()
	return w
}

func (w *watcher) read() Batch {
	batch := w.Read(false, w.cursor, 10_000)
	w.cursor = batch.Cursor
	return batch
}

// pass lets time pass, and a heartbeat.
func (w *watcher) pass(d time.Duration) {
	w.clock = w.clock.Add(d)
	w.Add(&Message{Periodic: true})
}

func TestNothingIsKeptWithoutAWatcher(t *testing.T) {
	var r Recorder
	require.False(t, r.Watched())
	r.Add(&Message{Name: "early"})
	first := r.Read(false, Cursor{}, 1000)
	require.Empty(t, first.Messages)
	require.Empty(t, r.Read(false, first.Cursor, 1000).Messages)
}

func TestWatchersReadIndependently(t *testing.T) {
	w := newWatcher()
	all := w.Read(true, Cursor{}, 1000).Cursor
	w.Add(&Message{Name: "heartbeat", Periodic: true})
	w.Add(&Message{Name: "election"})
	again := w.cursor
	batch := w.read()
	require.Equal(t, []Message{{Name: "election", TimeNs: w.clock.UnixNano()}}, batch.Messages)
	require.Zero(t, batch.Missed)
	require.Equal(t, batch, w.Read(false, again, 1000), "an answer may be lost")
	require.Empty(t, w.read().Messages)
	require.Len(t, w.Read(true, all, 1000).Messages, 2)
}

func TestSlowWatcherLearnsHowManyItMissed(t *testing.T) {
	const sent = 30_000
	w := newWatcher()
	for range sent {
		w.Add(&Message{})
		w.Add(&Message{Received: true})
		w.Add(&Message{Periodic: true})
	}
	require.LessOrEqual(t, w.withoutPeriodic.bytes, KeptBytesMax)
	var got, missed uint64
	for more := true; more; {
		batch := w.read()
		more = batch.More
		missed += batch.Missed
		for _, m := range batch.Messages {
			if !m.Received {
				got++
			}
		}
	}
	require.Positive(t, got)
	require.Positive(t, missed)
	require.EqualValues(t, sent, got+missed)
}

func TestRecordingEndsInTwoSteps(t *testing.T) {
	w := newWatcher()
	w.Add(&Message{})
	w.pass(recordFor + time.Second)
	require.False(t, w.Records(false))
	require.Empty(t, w.withoutPeriodic.entries)
	w.Count(&Message{})
	batch := w.read()
	require.EqualValues(t, 2, batch.Missed)
	require.True(t, w.Records(false))

	w.pass(CountFor + time.Second)
	require.False(t, w.Watched())
	require.NotEqual(t, batch.Cursor.Recording, w.read().Cursor.Recording)
}

func TestImpossibleCursorBeginsAtTheEnd(t *testing.T) {
	w := newWatcher()
	w.Add(&Message{})
	w.cursor.Next = 1 << 63
	batch := w.read()
	require.Empty(t, batch.Messages)
	require.Zero(t, batch.Missed)
	require.EqualValues(t, 1, batch.Cursor.Next)
}

func TestAnyMessageIsShort(t *testing.T) {
	var m Message
	m.AddOperation(Operation{Op: "create"}, []byte("/"+strings.Repeat("ü", 1000)))
	require.True(t, utf8.ValidString(m.Operations[0].Path))
	for m.AddOperation(Operation{Op: "createContainer", Multi: true, Zxid: 1 << 63}, []byte(strings.Repeat("<", 1<<20))) {
	}
	require.True(t, m.Cut)
	text, err := json.Marshal(m)
	require.NoError(t, err)
	require.Less(t, len(text), 12<<10, "an answer between servers has 16 KiB")
}
