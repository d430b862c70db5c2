// Package deviation names the situations in which package zab does something that the published Zab
// protocol does not, and counts how often a test gets there. docs/internals/protocol.md says why each is safe.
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

// The situations, in the order of names.
const (
	EpochRecord     Set = 1 << iota // the leader is established by a record in its log
	Founding                        // that record founds the cluster
	Truncation                      // the epoch vectors show that a follower has surplus records
	Snapshot                        // a follower needs a snapshot
	Pull                            // the leader copies a follower's history
	PullTruncation                  // it removes records of its own for that
	PullSnapshot                    // it installs the donor's snapshot
	DonorLost                       // the donor's link ends during the pull
	Restart                         // discovery restarts with a higher epoch
	NoVote                          // a follower has promised the same epoch to another leader
	Renewal                         // the leader begins a new epoch without stepping down
	Pair                            // it lets a follower commit records that both of them have on disk
	AheadOfDisk                     // it commits what its own disk does not have yet
	ReadIndex                       // a read waits for its confirmation
	ReadInPair                      // it takes a follower's request as the confirmation of that follower's reads
	Weights                         // its voters have weights or groups
	Observer                        // it synchronizes a server without a vote
	Change                          // it orders a change of the members
	InheritedChange                 // it is established while an earlier change is not known to be committed
	LeaderRemoved                   // the newest configuration does not count its vote
	NewDirectory                    // it lets a voter vote again with a new data directory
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
