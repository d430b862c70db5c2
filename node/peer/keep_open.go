package peer

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// kindKeepOpen is a message without a meaning. Every release skips it, like any kind that it does not know.
const kindKeepOpen = 34

// KeepOpenEvery is the longest time that may pass between two calls of SendKeepAlive.
const KeepOpenEvery = silenceMax / 2

// SendKeepAlive keeps a peer from closing an election connection that carries no heartbeats. Such a connection still serves
// Request, and shows the peer that this server runs.
func (t *Transport) SendKeepAlive(to zxid.ServerID) {
	if s := t.roster.Load().senders[to]; s != nil {
		s.queueRequestFrame(kindKeepOpen, 0, nil) // a full queue keeps the connection open too
	}
}
