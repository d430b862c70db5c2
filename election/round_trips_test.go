package election

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The answers take 600 ms. A candidate that knows this wins its first round, and one that does not wins a later one.
func TestCandidateWinsWithDistantSupporters(t *testing.T) {
	const roundTrip = 600
	for measured, round := range map[clock.Millis]uint64{roundTrip: 1, 0: 3} {
		server := newVoter(3)
		server.SetRoundTrip(2, measured)
		server.SetRoundTrip(3, measured)
		due := map[clock.Millis][]Message{}
		server.answer = func(to zxid.ServerID, m *Message) {
			if m.Kind == Election {
				due[server.now+roundTrip] = append(due[server.now+roundTrip], Message{Kind: LowerID, From: to, Round: m.Round})
			}
		}
		for server.now < 60_000 && len(server.suggestions) == 0 {
			server.run(10)
			for _, m := range due[server.now] {
				server.Step(&m)
			}
			server.collectReady()
		}
		if len(server.suggestions) != 1 || !server.suggestions[0].Lead || server.round != round {
			t.Errorf("known round trip %d: advice %v in round %d, want to lead in round %d", measured, server.suggestions, server.round, round)
		}
	}
}
