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

// Message is one message on a replication link. Fields not listed for its kind are zero.
type Message struct {
	Kind     Kind
	Epoch    zxid.Epoch
	Zxid     zxid.Zxid
	Prev     zxid.Zxid
	Commit   zxid.Zxid
	Base     zxid.Zxid
	Accepted zxid.Epoch
	Vote     bool
	Blank    bool
	// AdoptsNothing says that the leader obeys rule renewal-adopts-nothing.
	AdoptsNothing bool
	Seq           uint64
	Time          clock.Millis
	Table         uint64
	ConfigZxid    zxid.Zxid
	Config        []byte
	Spans         []record.Span
	// Runs are encoded records, each run a concatenation. The bytes are shared
	// with the log and other followers and never change.
	Runs [][]byte
	// Payload is for the layer above.
	Payload []byte
}

// String returns the message's name in logs and documentation.
func (k Kind) String() string {
	names := [...]string{"", "follower_info", "ask_info", "new_epoch", "ack_epoch", "nack_epoch", "history_pull",
		"sync_trunc", "transaction_proposal", "transaction_acknowledge", "transaction_commit", "up_to_date",
		"ping", "pong", "read_index", "read_index_ok", "goodbye", "handoff"}
	if k > 0 && int(k) < len(names) {
		return names[k]
	}
	if k == Arriving {
		return "arriving"
	}
	return "pass_through"
}
