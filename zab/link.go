package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// link is one replication connection: a leader has one per follower, a follower has one to its leader.
// Its own fields last as long as the connection. The embedded structs have shorter lifetimes, and each is
// replaced as a whole.
type link struct {
	followerInfo
	exchange

	id             LinkID
	peer           zxid.ServerID
	incarnation    Incarnation
	lastReceivedAt clock.Millis // when the last bytes arrived
	pongSeq        uint64       // the newest ping that the follower has answered
}

// followerInfo is what a follower has said about itself in its latest follower_info.
type followerInfo struct {
	// accepted is the highest epoch that the follower has claimed to know, in that message or a later one. The claim
	// may not be durable. That does no harm, because the leader uses it only to choose a higher epoch.
	accepted zxid.Epoch

	empty  bool   // it had no history and no cluster
	table  uint64 // the hash of the node table that it was started with
	format uint8  // the newest data format that it reads
}

// exchange is what has happened on a link since the latest offer of an epoch. Both ends reset it whenever an epoch is
// offered. The leader also resets it when it abandons its epoch.
type exchange struct {
	cursor

	stage stage
	offer uint64  // from stage offered on: Seq of the new_epoch message
	reply Message // from stage promised on: the ack_epoch message, which describes the follower's log at that time

	// leaderAcked is the last record that the leader has acknowledged to the follower. It is on the leader's disk. If
	// it is of the current epoch, the leader and this follower form a quorum for it (rule a-pair-commits).
	leaderAcked zxid.Zxid
}

// stage is how far a leader has synchronized a follower. These functions change it, and no others:
//
//	onFollowerInfo  any stage       -> introduced       the follower says who it is, and what it has accepted
//	offerEpoch      introduced      -> offered          this leader's own promise is durable
//	onAckEpoch      offered         -> promised         the follower answers this offer, not an earlier one
//	openCursor      promised        -> streaming        the leader is established
//	                                -> sendingSnapshot  the same, but the log is too short, or too long for an empty server
//	SnapshotSent    sendingSnapshot -> streaming
//	maybeUpToDate   streaming       -> upToDate         the follower has nearly everything that is committed
//	abandonEpoch    later stages    -> introduced       another epoch is needed
//	                any stage       -> connected        the same, in a renewal: the follower introduces itself again
//
// Before the stage 'promised', the leader sends no records, so the reply describes the follower's log as it is. A
// follower's own link has a stage only while the follower sends its history to the leader (onHistoryPull).
type stage uint8

const (
	connected       stage = iota // waiting for follower_info
	introduced                   // follower_info received
	offered                      // new_epoch sent, waiting for ack_epoch
	promised                     // ack_epoch received
	sendingSnapshot              // waiting for the caller to send a snapshot
	streaming                    // sending records
	upToDate                     // sending records, and the follower may serve clients
)

// hasVoteIn reports whether cfg counts the vote of l's server.
func (l *link) hasVoteIn(cfg *Configuration) bool { return cfg.countsVote(l.peer, l.incarnation) }

// introduced reports whether l's server has sent the follower_info that the leader needs to choose an epoch.
func (l *link) introduced() bool { return l.stage >= introduced }

// voted reports whether l's server has durably promised the current epoch to this leader.
func (l *link) voted() bool { return l.stage >= promised && l.reply.Vote }

// hasCursor reports whether synchronization has begun on l, so that the fields of its cursor have a meaning.
func (l *link) hasCursor() bool { return l.stage >= sendingSnapshot }

// caughtUp reports whether l's server has acknowledged everything that was committed when the leader declared it up to date.
// On a slow link, that can be long after the up_to_date message was sent.
func (l *link) caughtUp() bool { return l.stage == upToDate && l.matched >= l.serveFrom }
