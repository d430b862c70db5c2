package node

import "github.com/zabkeeper/zabkeeper/internal/machine"

// unreadLeast must suffice for the longest reply.
const unreadLeast = 32 << 20

// limit applies the limits of this machine to o.
func (n *Node) limit() {
	if memory := machine.Memory(); memory > 0 {
		// A follower holds two trees while it installs a snapshot. Buffers that grow, copies of writes on their way, and the
		// garbage collector need the rest.
		o := &n.opt.Limits
		setDefault(&o.TreeBytesMax, memory/8*3)
		setDefault(&o.WatchesBytesMax, memory/8)
		setDefault(&o.SessionsBytesMax, memory/8)
		setDefault(&o.UnreadBytesMax, max(memory/8, unreadLeast))
		setDefault(&o.WriteBytesMax, memory/64)
		n.log.Info().Int64("memory_mb", memory>>20).Int64("tree_mb", o.TreeBytesMax>>20).Int64("watches_mb", o.WatchesBytesMax>>20).
			Int64("sessions_mb", o.SessionsBytesMax>>20).Int64("unread_mb", o.UnreadBytesMax>>20).
			Msg("the memory of this machine or container (GOMEMLIMIT) decides the default limits")
	}
	if most := machine.FitClients(n.opt.ClientsMax, 1); most != n.opt.ClientsMax {
		n.opt.ClientsMax = most
		n.log.Info().Int("clients", most).Int("descriptors", machine.Descriptors()).
			Msg("the limit of open files (LimitNOFILE, ulimit -n) decides how many clients can connect")
	}
}
