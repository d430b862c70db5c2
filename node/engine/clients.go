package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Clients is the event loop's view of a clients.Service. The engine decides what the serving state should be. The
// service then changes that state, and adapts its connections to it.
type Clients interface {
	// Reply, WatchEvent, SessionMoved and SessionClosed are called with the state locked.
	replica.Sink
	// ReadIndexReached answers every sync up to this round. The state is read-locked.
	ReadIndexReached(round uint64)
	// Flush sends the pending replies. The argument 'busy' says that another batch is waiting.
	Flush(busy bool)
	// SetMode changes which clients are served. If the argument 'gracefully' is set, connections deliver their pending
	// replies before they close.
	SetMode(mode state.Mode, gracefully bool)
	// ShedLoad closes some connections, because the machine has run out of file descriptors or memory. It
	// returns how many it closed.
	ShedLoad() int
	// SweepTimeouts is called periodically. It returns the sessions whose clients were active.
	SweepTimeouts(every time.Duration) []uint64

	replica.Waiters
	// HoldUntilLeader makes the clients wait for a leader, until SetMode.
	HoldUntilLeader()
	// DisconnectOverdueHeldClients disconnects the waiting clients that should try another server. The argument 'isolated' is how long
	// other servers may have been serving clients, and 'alone' is set if this server has no contact with a quorum.
	DisconnectOverdueHeldClients(isolated time.Duration, alone bool)
	// StopAccepting refuses new clients from now on. The loop calls the returned function at every tick. That function
	// disconnects the remaining clients after their last replies, and returns how many clients are still connected, and
	// how many were disconnected without the reply to a write.
	StopAccepting() (disconnectClients func() (left, inDoubt int))
	// LogExpiry logs an expiry.
	LogExpiry(x *tree.Expiry)
	// DisconnectExpiringLeases disconnects clients whose sessions could soon expire without this server's knowledge. The argument is
	// the time until the next call.
	DisconnectExpiringLeases(interval time.Duration)
	// ReadIndexConfirmed reports that a leader has granted the read indexes up to this round. Leases need only the
	// grant, and not the records up to the index.
	ReadIndexConfirmed(round uint64)
}
