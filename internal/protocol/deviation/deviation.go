// Package deviation names the situations in which package zab does something that the published Zab protocol does not,
// and counts how often a test reaches them. docs/internals/protocol.md says why each is safe.
//
// A situation belongs to one leadership: the time from a server's election until it looks for a leader again. A pair of
// situations is reached when both have occurred in one leadership, in either order, because the state that one of them
// leaves can then affect the other. The package is pure, and no decision of a server depends on it.
package deviation

import (
	"math/bits"
	"strings"
)

// Set is a set of situations. Each constant is a set of one.
type Set uint32

// The situations, in the same order as the array 'names'.
const (
	EpochRecord     Set = 1 << iota // the leader is established by a record in its log
	Founding                        // that record bootstraps the cluster
	Truncation                      // the epoch vectors show that a follower has surplus records
	Snapshot                        // a follower needs a snapshot
	Pull                            // the leader copies a follower's history
	PullTruncation                  // the leader truncates its own log for that pull
	PullSnapshot                    // the leader installs a snapshot from that follower, the donor
	DonorLost                       // the donor's link ends during the pull
	Restart                         // discovery restarts with a higher epoch
	NoVote                          // a follower has promised the same epoch to another leader
	Renewal                         // the leader begins a new epoch without stepping down
	Pair                            // the leader lets a follower commit records that both have on disk
	AheadOfDisk                     // the leader commits records that its own disk does not have yet
	ReadIndex                       // a read waits for the leader's confirmation
	ReadInPair                      // the leader accepts a follower's request as confirming its reads
	Weights                         // the voters have weights or groups
	Observer                        // the leader synchronizes a server without a vote
	Change                          // the leader orders a change of the members
	InheritedChange                 // the leader is established while an earlier change may be uncommitted
	LeaderRemoved                   // the newest configuration does not count the leader's vote
	NewDirectory                    // the leader lets a voter vote again with a new data directory
)

var names = [...]string{"epoch record", "founding", "truncation", "snapshot", "pull", "pull with truncation",
	"pull of a snapshot", "donor lost", "restart", "no vote", "renewal", "pair", "ahead of disk", "read index", "read in a pair",
	"weights", "observer", "change", "inherited change", "leader removed", "new directory"}

// count is the number of situations.
const count = len(names)

// String lists the names of the situations.
func (s Set) String() string {
	var list []string
	for ; s != 0; s &= s - 1 {
		list = append(list, names[s.first()])
	}
	return strings.Join(list, " + ")
}

// first returns the number of the first situation in s.
func (s Set) first() int { return bits.TrailingZeros32(uint32(s)) }
