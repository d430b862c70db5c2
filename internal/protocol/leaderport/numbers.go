// Package leaderport assigns the numbers of all messages on leader_port. Four packages send messages on that port, and
// each documents what its own messages mean and carry.
//
// Contract. Released servers know these numbers, so none changes or is used again. A new message gets a free number of
// its range, and a name. The names are in an array that is indexed by number, so the package does not compile if two
// messages share a number.
package leaderport

// The broadcast, in package zab: 1 to 47. Each needs a layout in package node/peer.
const (
	FollowerInfo = 1
	AskInfo      = 2
	NewEpoch     = 3
	AckEpoch     = 4
	NackEpoch    = 5
	HistoryPull  = 6
	Truncate     = 7
	Proposal     = 8
	Acknowledge  = 9
	Commit       = 10
	UpToDate     = 11
	Ping         = 12
	Pong         = 13
	ReadRequest  = 14
	ReadGrant    = 15
	Goodbye      = 16
	HandOver     = 17
)

// The transport, in package node/peer: 48 to 63.
const (
	SnapshotBegin       = 48
	SnapshotChunk       = 49
	SnapshotEnd         = 50
	SnapshotAcknowledge = 51
	SnapshotOffer       = 52
	SnapshotResume      = 53

	Arriving = 63 // never sent; the transport reports it to the broadcast
)

// PassThrough is the first number of the layers above the broadcast. Their messages all have the same layout.
const PassThrough = 64

// The replica, in package node/replica: 64 to 95.
const (
	TransactionRequest = 64
	SessionTouch       = 65
	ElectionCall       = 66
	HandOverCall       = 67
	DigestRequest      = 68
	DigestReport       = 69
	DigestMismatch     = 70
)

// The servers that stand in for ZooKeepers, in package migration/replace: from 96 on.
const (
	StandInStatus = 96
	StandInFetch  = 97
)

var names = [256]string{
	FollowerInfo: "follower_info",
	AskInfo:      "ask_info",
	NewEpoch:     "new_epoch",
	AckEpoch:     "ack_epoch",
	NackEpoch:    "nack_epoch",
	HistoryPull:  "history_pull",
	Truncate:     "sync_trunc",
	Proposal:     "transaction_proposal",
	Acknowledge:  "transaction_acknowledge",
	Commit:       "transaction_commit",
	UpToDate:     "up_to_date",
	Ping:         "ping",
	Pong:         "pong",
	ReadRequest:  "read_index",
	ReadGrant:    "read_index_ok",
	Goodbye:      "goodbye",
	HandOver:     "handoff",

	SnapshotBegin:       "snapshot_begin",
	SnapshotChunk:       "snapshot_chunk",
	SnapshotEnd:         "snapshot_end",
	SnapshotAcknowledge: "snapshot_acknowledge",
	SnapshotOffer:       "snapshot_offer",
	SnapshotResume:      "snapshot_resume",
	Arriving:            "arriving",

	TransactionRequest: "transaction_request",
	SessionTouch:       "session_touch",
	ElectionCall:       "election_call",
	HandOverCall:       "handoff_call",
	DigestRequest:      "digest_request",
	DigestReport:       "digest_report",
	DigestMismatch:     "digest_mismatch",

	StandInStatus: "stand_in_status",
	StandInFetch:  "stand_in_fetch",
}

// Name returns a message's name in logs and documentation; "" if no message has the number.
func Name(number uint8) string { return names[number] }
