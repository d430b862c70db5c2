package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Kind says what a message on leader_port means.
type Kind uint8

// The message kinds, with the direction: F from follower to leader, L from leader to follower.
// Kinds from PassThrough on belong to the layer above; the core ignores them.
const (
	FollowerInfo Kind = 1  // F: Accepted, Zxid (last), Blank, ConfigZxid, Table
	AskInfo      Kind = 2  // L: asks for a fresh FollowerInfo on a live link (renewal)
	NewEpoch     Kind = 3  // L: Epoch, Seq
	AckEpoch     Kind = 4  // F: Epoch, Seq, Vote, Zxid, Spans, Base, ConfigZxid, Config
	NackEpoch    Kind = 5  // F: Accepted
	HistoryPull  Kind = 6  // L: Epoch, Zxid, Spans, Base; asks the donor for its history
	Truncate     Kind = 7  // both: Zxid, the last common record
	Proposal     Kind = 8  // both: Prev, Runs, Commit
	Acknowledge  Kind = 9  // both: Zxid, cumulative
	Commit       Kind = 10 // L: Zxid, cumulative
	UpToDate     Kind = 11 // L: Zxid, the record to apply before serving clients; AdoptsNothing
	Ping         Kind = 12 // L: Seq, Time, Commit
	Pong         Kind = 13 // F: Seq, Time, Zxid (durable); without Seq and Time it answers Arriving
	ReadRequest  Kind = 14 // F: Seq
	ReadGrant    Kind = 15 // L: Seq, Zxid
	Goodbye      Kind = 16 // both: the sender ends this link on purpose
	HandOver     Kind = 17 // L: Epoch, Seq (the successor's number)

	// Arriving is never sent. The transport reports with it that a long message or a snapshot is coming in.
	Arriving Kind = 63

	PassThrough Kind = 64
)

var kindNames = [...]string{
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
}

// String returns the message's name in logs and documentation.
func (k Kind) String() string {
	if k > 0 && int(k) < len(kindNames) {
		return kindNames[k]
	}
	if k == Arriving {
		return "arriving"
	}
	return "pass_through"
}

// Message is one message on a replication link. Fields not listed for its kind are zero.
type Message struct {
	Kind     Kind
	Epoch    zxid.Epoch // the epoch that the sender is in; 0 for none
	Zxid     zxid.Zxid  // a position in the log; the list of kinds says which
	Prev     zxid.Zxid  // the record before the first one in Runs, at which the receiver's log must end
	Commit   zxid.Zxid  // the sender's commit point
	Base     zxid.Zxid  // the sender's log holds the records after this one
	Accepted zxid.Epoch // the highest epoch that the sender has promised
	Vote     bool       // the sender has promised Epoch to the receiver, and not to another server
	Blank    bool       // the sender has no history, and belongs to no cluster
	// AdoptsNothing says that the leader obeys rule renewal-adopts-nothing.
	AdoptsNothing bool
	// Seq numbers an offer, a ping or a round of reads, and the answer repeats it. In HandOver it is the successor.
	Seq        uint64
	Time       clock.Millis  // when the leader sent the ping; the pong repeats it
	Table      uint64        // the hash of the node table that the sender was started with
	ConfigZxid zxid.Zxid     // the record with the newest configuration that the sender knows to be committed
	Config     []byte        // that configuration, encoded
	Spans      []record.Span // the sender's epoch vector
	// Runs are encoded records, each run a concatenation. The bytes are shared
	// with the log and other followers and never change.
	Runs [][]byte
	// Payload is for the layer above.
	Payload []byte
}
