package tree

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Op says what a transaction does. Client operations have ZooKeeper's numbers; operations that
// ZooKeeper does not have use free ones.
type Op uint8

// The operations of transactions.
const (
	OpCreate  Op = 1
	OpDelete  Op = 2
	OpSetData Op = 5
	OpSetACL  Op = 7
	OpMulti   Op = 14
	OpCreate2 Op = 15
	// On its way to the leader, an OpReconfig is a client's request. In the log, it is a request that the leader has
	// refused, and its body is the error code.
	OpReconfig        Op = 16
	OpCreateContainer Op = 19
	OpReap            Op = 20 // the leader deletes a container or TTL node that is due; the body is its path
	OpCreateTTL       Op = 21
	OpDeleteRecursive Op = 30
	OpCreateParents   Op = 31
	// The new session's id is the transaction's zxid. If a local session becomes global, it keeps its id, which is in
	// Transaction.Session. AppendSessionBody encodes the body.
	OpCreateSession Op = 100
	OpAttachSession Op = 101 // moves Session to Origin; AppendSessionBody encodes the body
	OpCloseSession  Op = 102 // no body
	OpSetConfig     Op = 103 // replaces the text of /zookeeper/config; body is the text
	OpMirror        Op = 104 // see mirror.go

	// These need format 3.

	OpSetFormat            Op = 105 // turns that format on; no body
	opKeeperCheckNotExists Op = 32
	opCreateIfNotExists    Op = 33
	opRemoveRecursive      Op = 34
	opCheckStat            Op = 35
	opTryRemove            Op = 36
)

// Settings are the leader's settings that affect the outcome of a transaction. They are part of the transaction,
// because no local setting may influence Apply.
type Settings uint8

// The settings.
const (
	SettingEnforceQuota  Settings = 1 << iota // refuse writes that exceed a hard quota
	SettingSkipACL                            // do not check ACLs
	SettingExtendedTypes                      // TTL nodes may be created
	SettingSASL                               // sasl is a known ACL scheme
	SettingX509                               // x509 is a known ACL scheme
)

// SettingLocalSession is set by the origin, the client's server, if the client's session was local when the client sent
// the request. StampTransaction preserves it.
const SettingLocalSession Settings = 1 << 6

// SettingOperator is set by the origin in a transaction on its way to the leader: the client has admin rights, so it
// may change the membership.
const SettingOperator Settings = 1 << 7

// TimeMsMax is the latest time that a transaction can have.
const TimeMsMax = 1<<48 - 1

// Transaction is a client's operation as received, with the fields that the servers add.
type Transaction struct {
	Op         Op
	Settings   Settings
	Format3    bool          // encoded as data format 3, which earlier releases cannot read
	TimeMs     int64         // the leader's clock, ms since the Unix epoch
	Origin     zxid.ServerID // the client's server
	Request    uint64        // a RequestNumber
	Session    uint64        // 0 for the servers' own transactions, which need no owner
	Identities Identities
	Body       []byte // for a client's operation, its unchanged jute record

	mustExist stepSet       // only with Format3; see Restrict
	rules     formats.Rules // the rules by which Apply treats it; only DecodeTransaction sets them
}

// AppendSessionBody appends the body of OpCreateSession and OpAttachSession. The nonce is the
// connection's number, as in RequestNumber.
func AppendSessionBody(dst []byte, timeoutMs int32, password [wire.PasswordBytes]byte, nonce uint64) []byte {
	dst = wire.AppendInt(dst, timeoutMs)
	dst = append(dst, password[:]...)
	return wire.AppendLong(dst, int64(nonce))
}

type sessionBody struct {
	timeoutMs int32
	password  [wire.PasswordBytes]byte
	nonce     uint64
}

func decodeSessionBody(b []byte) (s sessionBody, ok bool) {
	const passwordEnd = 4 + wire.PasswordBytes
	if len(b) < passwordEnd+8 {
		return s, false
	}
	return sessionBody{int32(binary.BigEndian.Uint32(b)), [wire.PasswordBytes]byte(b[4:passwordEnd]),
		binary.BigEndian.Uint64(b[passwordEnd:])}, true
}

// String returns the operation's name in logs and histories.
func (op Op) String() string {
	switch op {
	case OpReap:
		return "reap"
	case OpAttachSession:
		return "attachSession"
	case OpSetConfig:
		return "setConfig"
	case OpSetFormat:
		return "setFormat"
	default:
		return op.code().String()
	}
}
