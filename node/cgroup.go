package node

import (
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/internal/wait"
)

// This file has a server's special handling of cgroup v2 (design note "Socket buffers are fixed in cgroups").

const (
	// socketShare is the divisor that turns the memory limit into the size of one socket buffer. With this value, 400
	// full buffers fit into the tenth of the memory that the garbage collector leaves free.
	socketShare = 4096
	// socketBytesMin is the smallest buffer size. It is enough for the largest network packet.
	socketBytesMin = 64 << 10
	// socketBytesMax is the buffer size from which the server sets no limit: with that much memory, the kernel's own
	// limit will do.
	socketBytesMax = 2 << 20
)

// socketBufferLimit returns the limit for each buffer of a client's socket. 0 means that the kernel decides.
func socketBufferLimit(memory resources.MemoryLimit) int {
	// Use the lower of the two limits. An operator who lowers GOMEMLIMIT then gets smaller buffers, which leaves memory
	// for more clients.
	bytes := min(memory.Bytes, memory.WithSockets) / socketShare
	if bytes == 0 || bytes >= socketBytesMax {
		return 0
	}
	return int(max(bytes, socketBytesMin))
}

// limitSocketBuffers limits the buffers of the clients' sockets if the cgroup counts them as this server's memory. Requests
// that the server does not read yet then stay in the clients.
func (n *Node) limitSocketBuffers(memory resources.MemoryLimit) {
	bytes := socketBufferLimit(memory)
	for _, l := range []*socket.Listener{n.ports.clients, n.ports.secured} {
		if l == nil || bytes == 0 {
			continue
		}
		granted, err := l.LimitBuffers(bytes)
		if err != nil {
			n.log.Warn().Err(err).Stringer("address", l.Addr()).
				Msg("cannot limit the buffers of clients' sockets; allow several MiB of memory for each client that writes large values")
			continue
		}
		n.log.Info().Stringer("address", l.Addr()).Int("receive_kb", granted>>10).
			Msg("the buffers of clients' sockets are limited, because the control group counts them as this server's memory")
	}
}

// softLimitInterval is how often the tree is compared with memory.high.
const softLimitInterval = 5 * time.Second

// warnWhenTreeExceedsMemoryHigh warns whenever the tree becomes too large for the cgroup's memory.high. The tree's default memory
// limit does not keep it from growing that large. warnWhenTreeExceedsMemoryHigh returns when the server stops.
func (n *Node) warnWhenTreeExceedsMemoryHigh(memory resources.MemoryLimit) {
	fits := memoryAfterOverhead(memory.Bytes)
	if !n.startsStandalone() {
		fits /= 2
	}
	warned := false
	for running := true; running; running = wait.For(softLimitInterval, n.stop) {
		n.state.RLock()
		bytes := n.state.Current().Tree.Bytes()
		n.state.RUnlock()
		switch {
		case bytes > fits && !warned:
			warned = true
			n.log.Warn().Int64("tree_mb", bytes>>20).Int64("fits_mb", fits>>20).Str("source", memory.Source).
				Msg("the tree is too large for memory.high (MemoryHigh=), so the kernel can nearly stop this server, above all " +
					"when it needs a snapshot from the leader: raise that limit to four times the tree, or delete znodes")
		case bytes < fits-fits/8:
			warned = false
		}
	}
}
