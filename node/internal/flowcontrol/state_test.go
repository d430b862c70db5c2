package flowcontrol

import "testing"

func TestOnlyItsEventsEndAPause(t *testing.T) {
	names := map[string]bool{"": true}
	for reason := None + 1; reason < Reasons; reason++ {
		rule := reason.Rule()
		if names[rule.Name] || rule.EndsAt == 0 && reason != Closing {
			t.Errorf("reason %d has no name of its own, or nothing ends it: %+v", reason, rule)
		}
		names[rule.Name] = true
		for event := Closed; event <= Granted; event <<= 1 {
			var s State
			s.Pause(reason)
			want := event == Closed || rule.EndsAt&event != 0
			if s.ClaimWakeup(event) != want || want && s.ClaimWakeup(event) {
				t.Errorf("%s: event %d must wake the connection once: %t", reason, event, want)
			}
			if s.CountsAsAlive(false, false) != rule.Alive {
				t.Errorf("%s: until its next step, the client must count as alive: %t", reason, rule.Alive)
			}
			s.Resume()
			if s.CountsAsAlive(false, false) || s.ClaimWakeup(event) {
				t.Errorf("%s: the pause lasts beyond the next step", reason)
			}
		}
	}
}

func TestReaderThatFallsBehind(t *testing.T) {
	var s State
	b := Backlog{RequestsMax: 10, BytesMax: 10, OutputFull: true}
	for _, step := range []struct {
		now        int64
		queuesFull bool
		want       Reason
	}{
		{1, false, UnreadOutput},
		{ReaderTimeout, false, UnreadOutput},
		{ReaderTimeout + 1, true, FullQueue},
		{ReaderTimeout + 2, false, None},
		{ReaderTimeout + 3, true, FullQueue},
	} {
		b.AllQueuesFull = step.queuesFull
		s.NoteFullOutput(step.now, step.queuesFull)
		if got := s.ReasonToPause(b); got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
	if !s.MustOnlyEnqueue() || !s.CountsAsAlive(false, false) || s.CountsAsAlive(true, false) {
		t.Error("a stalled reader's requests must be queued, and keep its session alive until the connection closes")
	}
	s.NoteOutputDrained(true)
	if s.MustOnlyEnqueue() || !s.Deferred() {
		t.Error("its requests must be answered once it has read the output")
	}
}
