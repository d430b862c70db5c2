package usage

import "sync"

// A recipe that runs in the background, such as Curator's LeaderLatch or kazoo's DataWatch, stops
// at an error until its client reconnects. So if a connection got an error for a watch or a lock,
// the server closes it once memory is free again. Its session continues
// (design note "Refusals suit the client libraries").

// ReconnectThreshold has a threshold in bytes for each Part. The server closes the connection when the usage of a part falls
// below its threshold. A threshold of 0 never closes it.
type ReconnectThreshold [Parts + 1]int64

// Disks is the index of the last threshold in a ReconnectThreshold. It applies to the share of the disks' limit that the tree takes,
// because that limit can also rise.
const Disks = Parts

// IsDue reports whether the usage of some part, or the share of the disks' limit, has fallen below its threshold in r.
func (r *ReconnectThreshold) IsDue(usage *[Parts]Usage, diskFill int64) bool {
	if diskFill < r[Disks] {
		return true
	}
	for part, below := range r[:Parts] {
		if usage[part].Bytes < below {
			return true
		}
	}
	return false
}

// MaxReconnectThresholds has, for each Part, the highest threshold of any connection. The periodic check needs to visit the
// connections only if the usage is below one of these thresholds, which is seldom the case.
type MaxReconnectThresholds struct {
	mu      sync.Mutex
	highest ReconnectThreshold
}

// Add notes the ReconnectThreshold of a connection.
func (h *MaxReconnectThresholds) Add(r ReconnectThreshold) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for part, below := range r {
		h.highest[part] = max(h.highest[part], below)
	}
}

// Take returns the highest thresholds, and resets them.
func (h *MaxReconnectThresholds) Take() ReconnectThreshold {
	h.mu.Lock()
	defer h.mu.Unlock()
	highest := h.highest
	h.highest = ReconnectThreshold{}
	return highest
}
