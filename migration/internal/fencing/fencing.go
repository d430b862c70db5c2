// Package fencing defines the transactions with which a migration ends a ZooKeeper ensemble, and recognizes them in a log.
// All released versions write the same ones.
package fencing

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// The client-side request numbers (cxids) of the two changes of the members.
const (
	AnnounceCxid = 2 // adds the new cluster's client addresses
	FenceCxid    = 3 // removes all of the ensemble's voters
)

// serverShift is the position of a server's number in the IDs of its sessions.
const serverShift = 56

// Session returns the ID of the session in which a server requests these changes. It cannot collide with ZooKeeper's
// own IDs, which have a timestamp in the low bits, where this ID has the number 1.
func Session(server int64) int64 { return server<<serverShift | 1 }

// Attempt is what a log shows of the last attempt to end its ensemble. A zxid is 0 if the log has no such transaction.
type Attempt struct {
	Announced int64
	Fenced    int64
	// Expired is the transaction that ended the attempt's session.
	Expired int64
	// Members is the ensemble's configuration after the announcement.
	Members string

	session uint64
}

// Note takes the log's next transaction.
func (a *Attempt) Note(entry []byte) {
	var txn zookeeper.Transaction
	if !txn.Decode(entry) || int64(txn.Session) != Session(int64(txn.Session>>serverShift)) {
		return
	}
	switch {
	case txn.Op == wire.OpReconfig && txn.Cxid == AnnounceCxid:
		*a = Attempt{Announced: txn.Zxid, session: txn.Session}
		for change := range txn.Changes {
			a.Members = string(change.Data)
		}
	case txn.Op == wire.OpReconfig && txn.Cxid == FenceCxid:
		a.Fenced = txn.Zxid
	case txn.Op == wire.OpCloseSession && txn.Session == a.session:
		a.Expired = txn.Zxid
	}
}
