package election

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The answers take 600 ms. A candidate that knows this wins its first round, and one that does not wins a later one.
func TestDistantSupporters(t *testing.T) {
	const roundTrip = 600
	for known, round := range map[clock.Millis]uint64{roundTrip: 1, 0: 3} {
		v := newVoter(3)
		v.SetRoundTrip(2, known)
		v.SetRoundTrip(3, known)
		due := map[clock.Millis][]Message{}
		v.answer = func(to zxid.ServerID, m *Message) {
			if m.Kind == Election {
				due[v.now+roundTrip] = append(due[v.now+roundTrip], Message{Kind: LowerID, From: to, Round: m.Round})
			}
		}
		for v.now < 60_000 && len(v.advice) == 0 {
			v.run(10)
			for _, m := range due[v.now] {
				v.Step(&m)
			}
			v.take()
		}
		if len(v.advice) != 1 || !v.advice[0].Lead || v.round != round {
			t.Errorf("known round trip %d: advice %v in round %d, want to lead in round %d", known, v.advice, v.round, round)
		}
	}
}
