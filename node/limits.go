package node

import (
	"github.com/zabkeeper/zabkeeper/internal/machine"
	"github.com/zabkeeper/zabkeeper/node/clients"
)

const (
	// marginBytes is the least that a server keeps beside two full trees, whatever its size: for the program, the buffers of log,
	// snapshots and links, and the garbage collector.
	marginBytes = 128 << 20
	// unreadLeast must suffice for the longest reply.
	unreadLeast = 32 << 20
)

// limit applies the limits of this machine to o.
func (n *Node) limit() {
	n.limitMemory(machine.Memory())
	if most := machine.FitClients(n.opt.ClientsMax, 1); most != n.opt.ClientsMax {
		n.opt.ClientsMax = most
		n.log.Info().Int("clients", most).Int("descriptors", machine.Descriptors()).
			Msg("the limit of open files (LimitNOFILE, ulimit -n) decides how many clients can connect")
	}
}

// limitMemory derives the default limits from the server's memory, and logs them.
func (n *Node) limitMemory(memory machine.MemoryLimit) {
	const advice = "set GOMEMLIMIT to the memory that this server may use"
	if memory.Bytes == 0 {
		n.log.Warn().Msg("cannot read how much memory this machine has, so tree, watches and sessions have no default limits; " + advice)
		return
	}
	if memory.GroupHidden {
		n.log.Warn().Msg("cannot read the limits of this process's control group, so the server counts on all memory of the machine; " +
			"if it has less, " + advice)
	}
	o := &n.opt.Limits
	shareOut(o, memory.Bytes)
	n.log.Info().Int64("memory_mb", memory.Bytes>>20).Str("source", memory.Source).
		Int64("tree_mb", o.TreeBytesMax>>20).Int64("watches_mb", o.WatchesBytesMax>>20).
		Int64("sessions_mb", o.SessionsBytesMax>>20).Int64("unread_mb", o.UnreadBytesMax>>20).
		Msg("the memory of this machine or container (GOMEMLIMIT) decides the default limits")
}

// shareOut sets the limits that the operator has not set. A follower holds two trees while it installs a snapshot, but then has no
// clients. The margin is a quarter of the memory, or marginBytes if that is more, but never more than half.
func shareOut(o *clients.Limits, memory int64) {
	margin := min(max(memory/4, marginBytes), memory/2)
	tree := (memory - margin) / 2
	setDefault(&o.TreeBytesMax, tree)
	setDefault(&o.WatchesBytesMax, tree/3)
	setDefault(&o.SessionsBytesMax, tree/3)
	setDefault(&o.UnreadBytesMax, max(tree/3, unreadLeast))
	setDefault(&o.WriteBytesMax, tree/24)
}
