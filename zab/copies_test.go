package zab

import (
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/record"
)

// Servers that were started from older copies have used this server's last epoch again.
func TestOtherHistoryIsNamed(t *testing.T) {
	c := servingLeader(t).Core
	c.Leave("restarted")
	c.Follow(2)
	c.LinkUp(7, 2, Incarnation{2})
	c.Step(7, &Message{Kind: NewEpoch, Epoch: 3, Seq: 1})
	other := record.Finish(record.Begin(nil), 0, c.lastChain+1, c.last+1, record.Transaction)
	c.Step(7, &Message{Kind: Proposal, Epoch: 3, Prev: c.last, Runs: [][]byte{other}})
	events := c.Ready().Events
	if !slices.ContainsFunc(events, func(e Event) bool { return strings.Contains(e.Detail, "an older copy of its data was restored") }) {
		t.Errorf("events: %+v", events)
	}
}
