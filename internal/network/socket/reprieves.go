package socket

import "sync"

// reprieves lets some stalled handshakes keep their slots until they finish or time out. Without that, a crowd of slow
// clients would displace each other, return, and never finish.
//
// A flood looks like such a crowd, but its handshakes fail, and each reprieve that it holds is a slot less for honest
// clients. So there are few reprieves at first, and their number follows their success.
type reprieves struct {
	least, most int

	mu      sync.Mutex
	allowed int
	granted int
}

func newReprieves(slots int) *reprieves {
	return &reprieves{
		least:   slots / 8,
		most:    slots * 7 / 8,
		allowed: slots / 8,
	}
}

// grant reports whether a stalled handshake gets a reprieve. If so, call end when that handshake is over.
func (r *reprieves) grant() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.granted >= r.allowed {
		return false
	}
	r.granted++
	return true
}

func (r *reprieves) end(succeeded bool) {
	// A success counts more, because honest handshakes fail too, if they have waited long for their slot.
	const gain = 8
	r.mu.Lock()
	defer r.mu.Unlock()
	r.granted--
	if succeeded {
		r.allowed = min(r.allowed+gain, r.most)
	} else {
		r.allowed = max(r.allowed-1, r.least)
	}
}
