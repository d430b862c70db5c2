package sim

import (
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// voteOf returns a server's vote. For every seventh seed, the servers have weights and groups.
func (w *World) voteOf(id zxid.ServerID) quorum.Vote {
	if w.seed%7 != 3 {
		return quorum.Vote{}
	}
	r := w.randomStream(1<<40 | uint64(id))
	return quorum.Vote{Weight: uint16(1 + r.IntN(3)), Group: uint16(1 + (id-1)%3)}
}

// isQuorum reports whether the voters that the given function selects are a quorum: more than half of the votes in more
// than half of the groups. It does not use package quorum, which is under test.
func isQuorum(cfg *zab.Configuration, has func(*zab.Member) bool) bool {
	surplus := map[uint16]int{} // votes for minus votes against
	for i := range cfg.Members {
		m := &cfg.Members[i]
		switch weight := max(1, int(m.Vote.Weight)); {
		case !m.Voter:
		case has(m):
			surplus[m.Vote.Group] += weight
		default:
			surplus[m.Vote.Group] -= weight
		}
	}
	agree := 0
	for _, s := range surplus {
		if s > 0 {
			agree++
		} else {
			agree--
		}
	}
	return agree > 0
}
