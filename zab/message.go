package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/protocol/leaderport"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Kind says what a message on leader_port means.
type Kind uint8

// The message kinds, with the direction: F from follower to leader, L from leader to follower.
// Kinds from PassThrough on belong to the layer above; the core ignores them.
const (
	FollowerInfo Kind = leaderport.FollowerInfo // F: Accepted, Zxid (last), Blank, ConfigZxid, Table, Format
	AskInfo      Kind = leaderport.AskInfo      // L: asks for a fresh FollowerInfo on a live link (renewal)
	NewEpoch     Kind = leaderport.NewEpoch     // L: Epoch, Seq
	AckEpoch     Kind = leaderport.AckEpoch     // F: Epoch, Seq, Vote, Zxid, Spans, Base, ConfigZxid, Config
	NackEpoch    Kind = leaderport.NackEpoch    // F: Accepted
	HistoryPull  Kind = leaderport.HistoryPull  // L: Epoch, Zxid, Spans, Base; asks a follower (the donor) for its history
	Truncate     Kind = leaderport.Truncate     // both: Zxid, the last common record
	Proposal     Kind = leaderport.Proposal     // both: Prev, Runs, Commit; without Runs also Chain
	Acknowledge  Kind = leaderport.Acknowledge  // both: Zxid, cumulative
	Commit       Kind = leaderport.Commit       // L: Zxid, cumulative
	UpToDate     Kind = leaderport.UpToDate     // L: Zxid, the record to apply before serving clients
	Ping         Kind = leaderport.Ping         // L: Seq, Time, Commit
	Pong         Kind = leaderport.Pong         // F: Seq, Time, Zxid (durable); without Seq and Time it answers Arriving
	ReadRequest  Kind = leaderport.ReadRequest  // F: Seq
	ReadGrant    Kind = leaderport.ReadGrant    // L: Seq, Zxid
	Goodbye      Kind = leaderport.Goodbye      // both: the sender ends this link on purpose
	HandOver     Kind = leaderport.HandOver     // L: Epoch, Seq (the successor's number); a leadership transfer

	// Arriving is never sent. The transport passes it to the core to report that a long message or a snapshot is being
	// received.
	Arriving Kind = leaderport.Arriving

	PassThrough Kind = leaderport.PassThrough
)

// String returns the message's name in logs and documentation.
func (k Kind) String() string {
	if name := leaderport.Name(uint8(k)); name != "" && k < PassThrough {
		return name
	}
	return "pass_through"
}

// Message is one message on a replication link. Fields not listed for its kind are zero.
type Message struct {
	Kind     Kind
	Epoch    zxid.Epoch // the epoch that the sender is in; 0 for none
	Zxid     zxid.Zxid  // a position in the log; the list of kinds says which
	Prev     zxid.Zxid  // the record before the first one in Runs, at which the receiver's log must end
	Chain    uint64     // the sender's chain hash at Prev, if there are no Runs; 0 if it is unknown
	Commit   zxid.Zxid  // the sender's commit point
	Base     zxid.Zxid  // the sender's log holds the records after this one
	Accepted zxid.Epoch // the highest epoch that the sender has promised
	Vote     bool       // the sender has promised Epoch to the receiver, and not to another server
	Blank    bool       // the sender has no history, and belongs to no cluster
	// Format is the newest data format that the sender reads; 0 if it does not say.
	Format uint8
	// Seq numbers an offer, a ping or a round of reads, and the reply repeats it. In HandOver it is the successor.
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
