// Package digests finds servers whose trees differ although they have applied the same records
// (design note "Servers compare their trees").
//
// The leader names a record, and collects in a Round the digest that each server's tree has after that record. If the
// digests differ, the result is a Mismatch. A Mismatch blames a server only if more than half of all voters agree on
// another digest, because an operator will discard that server's data. The leader has one vote, like every voter.
//
// The package does no I/O, and has no clock. Package node/replica sends the messages.
package digests

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Round is one comparison, as the leader sees it.
type Round struct {
	at      zxid.Zxid
	voters  []zxid.ServerID
	awaited []zxid.ServerID
	reports []report
}

// report is one server's digest.
type report struct {
	server zxid.ServerID
	digest uint64
}

// NewRound begins to compare the trees that the asked servers have after the given record. The last argument lists all
// voters, including those that are down.
func NewRound(at zxid.Zxid, asked, voters []zxid.ServerID) *Round {
	return &Round{at: at, voters: voters, awaited: slices.Clone(asked)}
}

// Add notes a server's digest after a record. It ignores digests for other records, and all but a server's first reply.
func (r *Round) Add(server zxid.ServerID, at zxid.Zxid, digest uint64) {
	i := slices.Index(r.awaited, server)
	if at != r.at || i < 0 {
		return
	}
	r.awaited = slices.Delete(r.awaited, i, i+1)
	r.reports = append(r.reports, report{server, digest})
}

// Complete reports whether all servers have answered.
func (r *Round) Complete() bool { return len(r.awaited) == 0 }

// Mismatch compares the digests that have arrived. It returns nil if they are equal.
func (r *Round) Mismatch() *Mismatch {
	if !slices.ContainsFunc(r.reports, func(other report) bool { return other.digest != r.reports[0].digest }) {
		return nil
	}
	votes := map[uint64]int{}
	for _, each := range r.reports {
		if slices.Contains(r.voters, each.server) {
			votes[each.digest]++
		}
	}
	slices.SortFunc(r.reports, func(a, b report) int { return cmp.Compare(a.server, b.server) })
	m := &Mismatch{At: r.at}
	for _, each := range r.reports {
		if 2*votes[each.digest] > len(r.voters) {
			m.Majority = append(m.Majority, each.server)
		} else {
			m.Suspects = append(m.Suspects, each.server)
		}
	}
	return m
}
