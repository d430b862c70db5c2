package node

import (
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/internal/system/startlog"
	"github.com/zabkeeper/zabkeeper/node/clients"
)

const (
	// overheadBytes is the least memory that a server reserves in addition to its state, unless the server is very
	// small. It is for the program, requests in flight, the buffers of log, snapshots and links, and the garbage
	// collector.
	overheadBytes = 96 << 20
	// overheadWithGaps replaces overheadBytes when the memory must hold two trees and unused gaps in the heap count
	// against the limit. At most half of the memory is reserved this way.
	overheadWithGaps = 128 << 20
	// unreadBytesMin is the lowest default of UnreadBytesMax. It must be enough for the longest reply.
	unreadBytesMin = 32 << 20
	// writeBytesMin is the lowest default of WriteBytesMax.
	writeBytesMin = 1 << 20
	// The histories of watch events and of results may each take 1/historyShare of the memory. They count as overhead.
	historyShare = 16
)

// applyMachineLimits adapts the options to this machine's memory and its limit of open files.
func (n *Node) applyMachineLimits() {
	// A sidecar's connection cannot be resumed without the history of events, so a history of results would be useless.
	if n.opt.HistoryBytes == 0 {
		n.opt.ResultHistoryBytes = 0
	}
	n.deriveLimitsFromMemory(resources.Memory())
	if limit := resources.FitClients(n.opt.ClientsMax, 1); limit != n.opt.ClientsMax {
		n.opt.ClientsMax = limit
		n.log.Info().Int("clients", limit).Int("descriptors", resources.Descriptors()).
			Func(startlog.Routine).Msg("the limit of open files (LimitNOFILE, ulimit -n) decides how many clients can connect")
	}
}

// deriveLimitsFromMemory derives the default limits from the server's memory, and logs them.
func (n *Node) deriveLimitsFromMemory(memory resources.MemoryLimit) {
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
	n.limitHistoryBytes(&o.HistoryBytes, "watch events", "watch_history_bytes", memory)
	n.limitHistoryBytes(&o.ResultHistoryBytes, "results", "result_history_bytes", memory)
	setDefaultLimits(o, memory, n.startsStandalone())
	n.log.Info().Int64("memory_mb", memory.Bytes>>20).Str("source", memory.Source).
		Int64("tree_mb", o.TreeBytesMax>>20).Int64("watches_mb", o.WatchesBytesMax>>20).
		Int64("sessions_mb", o.SessionsBytesMax>>20).Int64("unread_mb", o.UnreadBytesMax>>20).
		Func(startlog.Routine).Msg("the memory of this machine or container (GOMEMLIMIT) decides the default limits")
}

func (n *Node) startsStandalone() bool { return len(n.opt.Members) <= 1 && n.opt.Joining.ID == 0 }

func (n *Node) limitHistoryBytes(bytes *int64, of, setting string, memory resources.MemoryLimit) {
	if limit := memory.Bytes / historyShare; *bytes > limit {
		n.log.Info().Int64("bytes", limit).Int64(setting, *bytes).
			Msg("the history of " + of + " is smaller than its setting, because it may take only a sixteenth of the memory")
		*bytes = limit
	}
}

// setDefaultLimits sets the limits that the operator has not set (design note "An upgrade keeps the default limits"). A
// follower holds two trees while it installs a snapshot, so one tree may take only half of the memory for the state.
// The two trees may fill that memory, because the follower has no clients at that time. A server that is alone never
// installs a snapshot, so its tree may be larger.
func setDefaultLimits(o *clients.Limits, memory resources.MemoryLimit, alone bool) {
	shared := memoryWithSoftLimitHeadroom(memory)
	switch {
	case alone:
		setDefault(&o.TreeBytesMax, defaultTreeLimit(shared))
	case memory.CountsGaps():
		setDefault(&o.TreeBytesMax, min(defaultTreeLimit(shared), max(shared-overheadWithGaps, shared/2)/2))
	default:
		setDefault(&o.TreeBytesMax, memoryAfterOverhead(shared)/2)
	}
	setDefault(&o.WatchesBytesMax, shared/8)
	setDefault(&o.SessionsBytesMax, shared/8)
	setDefault(&o.UnreadBytesMax, max(shared/8, unreadBytesMin))
	// A write in flight exists in up to five copies, so a small server has no memory for many such writes. A low limit
	// only makes clients wait.
	setDefault(&o.WriteBytesMax, max((memory.Bytes-2*overheadBytes)/64, writeBytesMin))
	// A request that is being received has only one copy, but a slow client holds that memory for long.
	setDefault(&o.IntakeBytesMax, memory.Bytes/16)
	setDefault(&o.TotalMemoryBytes, memoryAfterOverhead(memory.Bytes))
}

// defaultTreeLimit returns the default limit of the tree where there is enough memory; setDefaultLimits lowers it if two such
// trees would leave too little for the overhead.
func defaultTreeLimit(memory int64) int64 { return memory / 8 * 3 }

// memoryAfterOverhead returns how much memory the state may take. The overhead is overheadBytes, but at least 1/4 and at
// most 3/8 of the memory.
func memoryAfterOverhead(memory int64) int64 {
	overhead := min(max(memory/4, overheadBytes), memory/8*3)
	return memory - overhead
}

// memoryWithSoftLimitHeadroom returns the amount of memory from which the default limits are computed. If the process has a cgroup's
// soft limit (memory.high), the result also includes what the process may use beyond that limit before the OOM killer
// ends it, up to twice the limit in all. Exceeding a soft limit can nearly stop a server. But existing trees rely on
// these defaults, so warnWhenTreeExceedsMemoryHigh only warns.
func memoryWithSoftLimitHeadroom(memory resources.MemoryLimit) int64 {
	return memory.Bytes + min(memory.Tolerated, memory.Bytes)
}
