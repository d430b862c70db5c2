package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Clients is the event loop's view of client connections. Unless they are a Holder, they are closed whenever the leader is lost.
type Clients interface {
	// Reply, WatchEvent, SessionMoved and SessionClosed are called with the state locked.
	replica.Sink
	// ReadIndexReached answers every sync up to this round. The state is read-locked.
	ReadIndexReached(round uint64)
	// Flush sends the pending replies. busy reports that another batch is waiting.
	Flush(busy bool)
	// SetMode changes which clients are served. If gracefully is set, connections deliver their pending
	// replies before they close.
	SetMode(mode state.Mode, gracefully bool)
	// Relieve closes some connections because the machine has run out of file descriptors or memory. It returns
	// how many.
	Relieve() int
	// Sweep is called periodically. It returns the sessions whose clients were active.
	Sweep(every time.Duration) []uint64
}

// Holder is a Clients whose connections can outlast a leader.
type Holder interface {
	Clients
	replica.Waiters
	// Hold makes the clients wait for a leader, until SetMode.
	Hold()
	// LimitHold disconnects the waiting clients that should try another server. Others may have served for as long as stranded.
	// alone reports that this server hears no quorum.
	LimitHold(stranded time.Duration, alone bool)
	// TurnAway refuses new clients from now on. Calls of dismiss, one at every tick, disconnect the others after their last answers.
	TurnAway() (dismiss func() (left, inDoubt int))
	// Expired logs an expiry.
	Expired(x *tree.Expiry)
	// EndLeases disconnects clients whose sessions could soon expire without this server's knowledge.
	EndLeases(patience time.Duration)
}

// confirmer is a Holder whose leases need only the grant of a read index, and not the records up to it.
type confirmer interface {
	ReadIndexConfirmed(round uint64)
}

func asHolder(c Clients) Holder {
	if h, ok := c.(Holder); ok {
		return h
	}
	return unheld{c}
}

// unheld closes connections instead of holding them, so none waits, and no transaction is sent again.
type unheld struct{ Clients }

func (u unheld) Hold()                        { u.SetMode(state.Closed, false) }
func (unheld) LimitHold(time.Duration, bool)  {}
func (unheld) Awaited(*tree.Transaction) bool { return false }
func (unheld) Abandon(*tree.Transaction)      {}
func (unheld) Expired(*tree.Expiry)           {}
func (unheld) EndLeases(time.Duration)        {}

func (u unheld) TurnAway() func() (int, int) {
	return func() (int, int) {
		u.SetMode(state.Closed, true)
		return 0, 0
	}
}
