package socket

// LongWrites limits how many TLS connections encrypt long output at the same time. When thousands of clients read a large znode,
// their writes would otherwise starve all other goroutines for seconds. A write has a permit only while its socket
// accepts the bytes, so a client that reads slowly holds none.
type LongWrites struct{ permits chan struct{} }

// NewLongWrites returns a limit of n writes.
func NewLongWrites(n int) *LongWrites { return &LongWrites{permits: make(chan struct{}, n)} }

func (l *LongWrites) acquire() { l.permits <- struct{}{} }

func (l *LongWrites) release() { <-l.permits }

// longWriteBytes is the length from which a write needs a permit.
const longWriteBytes = 32 << 10
