package zookeeper

import "github.com/zabkeeper/zabkeeper/wire"

// Receiver receives the data of another cluster: first its sessions, then its znodes with parents first, then a call of
// Copied, and then every later transaction. The arguments are only valid during the call.
type Receiver interface {
	Session(s *wire.MirrorSession) error
	Node(n *wire.MirrorNode) error
	// Copied is called when the sessions and znodes are complete. They include at least all transactions up to zxid.
	Copied(zxid int64) error
	// Transaction receives the Outcome of an entry of ZooKeeper's log. The Receiver must ignore transactions that it
	// already has.
	Transaction(zxid int64, entry []byte) error
}

// Discard is a Receiver that ignores everything. A Receiver that needs only some of the methods can embed it.
type Discard struct{}

// Session implements Receiver.
func (Discard) Session(*wire.MirrorSession) error { return nil }

// Node implements Receiver.
func (Discard) Node(*wire.MirrorNode) error { return nil }

// Copied implements Receiver.
func (Discard) Copied(int64) error { return nil }

// Transaction implements Receiver.
func (Discard) Transaction(int64, []byte) error { return nil }
