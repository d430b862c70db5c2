package sim

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
)

// handshakeRecord records which node tables a server may have announced in its handshake on one link, so that the checker
// knows what the receiver may believe. The link can outlast the sender's process.
type handshakeRecord struct {
	link     *simLink
	from, to *server
	run      uint64   // the value of from.run when the link began
	tables   []uint64 // the hashes of the tables that the sender had read when the link began
	arrived  int64
	used     bool // the receiver has used the link as a leader
}

// tableHashes returns the hashes of the node tables that the server's process has read.
func (s *server) tableHashes() []uint64 {
	if s.reread != nil {
		return []uint64{s.tableHash(), s.reread.hash()}
	}
	return []uint64{s.tableHash()}
}

// noteHandshake records that a new link has reached a server.
func (ch *checker) noteHandshake(to *server, intro handshakeRecord) {
	intro.to = to
	intro.arrived = ch.w.sched.now
	ch.introductions = append(ch.introductions, intro)
}

// introductionUsMax exceeds the longest time for which a fault can keep a server from handling a new link.
const introductionUsMax = 30_000_000

// pruneHandshakes forgets the links that s has closed, or will never use as a leader.
func (ch *checker) pruneHandshakes(s *server) {
	kept := ch.introductions[:0]
	for _, intro := range ch.introductions {
		switch {
		case intro.to == s && s.core().IsFollower(intro.link.id):
			intro.used = true
		case intro.to == s && (intro.used || intro.link.closed && !s.core().IsLeader()):
			continue
		case !intro.used && ch.w.sched.now-intro.arrived > introductionUsMax:
			continue
		}
		kept = append(kept, intro)
	}
	ch.introductions = kept
}

// leaderSawTableHash reports whether a leader has reason to believe that the server with the data directory of member m uses the
// node table with the given hash.
func (ch *checker) leaderSawTableHash(leader *server, m *zab.Member, table uint64) bool {
	if m.Incarnation == leader.dataDirIncarnation() {
		return slices.Contains(leader.tableHashes(), table)
	}
	return slices.ContainsFunc(ch.introductions, func(intro handshakeRecord) bool {
		if intro.to != leader || intro.link.peerIncarnation(leader) != m.Incarnation {
			return false
		}
		stillRuns := intro.from.run == intro.run
		return slices.Contains(intro.tables, table) || stillRuns && slices.Contains(intro.from.tableHashes(), table)
	})
}
