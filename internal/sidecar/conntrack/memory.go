package conntrack

// Memory counts what the ledgers of a balancer hold, besides their small buffers.
type Memory interface {
	// Add adds a number of bytes, which may be negative, and reports whether the sum is within its limit.
	Add(bytes int) (fits bool)
}

// Buffers provides a ledger's buffers, and takes back those whose bytes are no longer in use.
type Buffers interface {
	// Get returns an empty buffer with room for at least size bytes, and at most twice as many.
	Get(size int) []byte
	Put(b []byte)
}

// heap is the Buffers that reuses nothing.
type heap struct{}

func (heap) Get(size int) []byte { return make([]byte, 0, size) }
func (heap) Put([]byte)          {}

// bufferBytes is the size of the buffers that a ledger keeps while its connection is idle.
const bufferBytes = 8 << 10

// account is one ledger's part of the Memory.
type account struct {
	shared Memory // nil after close
	bytes  int
}

// set records how many bytes the ledger holds. It returns false if that number has grown and the total of all ledgers
// exceeds the limit.
func (a *account) set(bytes int) (fits bool) {
	more := bytes - a.bytes
	if more == 0 || a.shared == nil {
		return true
	}
	a.bytes = bytes
	return a.shared.Add(more) || more < 0
}

func (a *account) close() {
	a.set(0)
	a.shared = nil
}
