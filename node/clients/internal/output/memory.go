package output

import (
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
)

// Memory counts the unread output of all connections.
type Memory struct {
	limit    int64
	total    atomic.Int64
	budget   *budget.Budget
	overflow func()
}

// NewMemory returns a Memory with a limit of this many bytes, where 0 means no limit. Replies may take five eighths of
// it. The function 'permits' returns how many long replies may be encoded at a time; see budget.Limits.Claims. The
// function 'overflow' is called when the output grows beyond the limit, and any lock may be held during that call.
func NewMemory(limit int64, permits func() int, overflow func()) *Memory {
	limits := budget.Limits{MainBytes: limit / 2, ReserveBytes: limit / 8, Claims: permits}
	return &Memory{limit: limit, budget: budget.New(limits), overflow: overflow}
}

// Budget returns the budget that limits how many long replies are encoded and held at a time.
func (m *Memory) Budget() *budget.Budget { return m.budget }

// Bytes returns the unread output.
func (m *Memory) Bytes() int64 { return m.total.Load() }

// Overflows reports whether the unread output exceeds the limit.
func (m *Memory) Overflows() bool { return m.limit > 0 && m.Bytes() > m.limit }

// maxChargePerConn limits how much of one connection's output is charged to the budget: at most maxChargePerConn bytes, plus the
// longest reply that the budget has granted to that connection. A connection can hold more than that, because reads
// between two writes cannot wait. If the excess were charged too, one slow client could make all others wait.
func (m *Memory) maxChargePerConn() int64 { return m.limit / 8 }

func (m *Memory) add(bytes int64) {
	m.total.Add(bytes)
	if bytes > 0 && m.Overflows() {
		m.overflow()
	}
}

// Shared is memory that several connections hold. It counts once, while any of them does.
type Shared struct {
	bytes   int64
	isReply bool
	holders atomic.Int32
}

// SharedReply returns a Shared for the body of a reply with this many bytes.
func SharedReply(bytes int) *Shared { return &Shared{bytes: int64(bytes), isReply: true} }

// SharedEvents returns a Shared for this many bytes of events.
func SharedEvents(bytes int64) *Shared { return &Shared{bytes: bytes} }

// Held reports whether any connection holds the memory.
func (s *Shared) Held() bool { return s.holders.Load() > 0 }

func (m *Memory) addShared(s *Shared, sign int64) {
	m.add(sign * s.bytes)
	if s.isReply {
		m.budget.Charge(budget.Main, sign*s.bytes)
	}
}

// BufferBytesMax is the size of the largest buffer that is reused, and up to which output counts as small.
const BufferBytesMax = 64 << 10

const bufferBytes = 4 << 10

var buffers = sync.Pool{New: func() any { b := make([]byte, 0, bufferBytes); return &b }}

// TakeBuffer returns an empty buffer.
func TakeBuffer() []byte { return (*buffers.Get().(*[]byte))[:0] }

// RecycleBuffer takes back a buffer, which may be nil.
func RecycleBuffer(b []byte) {
	if b != nil && cap(b) <= BufferBytesMax {
		b = b[:0]
		buffers.Put(&b)
	}
}
