package engine

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/zab"
)

// Recorded returns the member in the form in which the log stores it, with its addresses as one string.
func (m *Member) Recorded() zab.Member {
	return zab.Member{ID: m.ID, Voter: m.Voter, Vote: m.Vote, Address: m.Row}
}

// Line returns the member's line in /zookeeper/config.
func (m *Member) Line() string { return fmt.Sprintf("server.%d=%s", m.ID, m.Row) }
