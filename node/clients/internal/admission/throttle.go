package admission

import (
	"cmp"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Throttle sets when requests wait and when they are refused.
type Throttle struct {
	// Requests is the number of writes in flight above which all connections wait, even those without a write. 0 means
	// no limit.
	Requests int
	// RefuseWait is how long a request may wait before it is handled. After that it gets an error and is not executed.
	// 0 means no limit.
	RefuseWait time.Duration
	// Requests of more than LargeThreshold bytes are large. So are all requests of more than FrameBytesMax, which only
	// some clients may send. LargeBytesMax limits the bytes of all large requests together; if it is 0, there is no
	// such limit.
	LargeThreshold int
	LargeBytesMax  int
}

// IsExemptFromThrottle reports whether op is exempt from RefuseWait. Libraries send these requests by themselves, and do not repeat them.
func IsExemptFromThrottle(op wire.OpCode) bool {
	return op == wire.OpPing || op == wire.OpCloseSession || pipeline.IsLogin(op) || pipeline.IsSetWatches(op)
}

// LargeRequests counts the large requests, from their first bytes until they are answered.
type LargeRequests struct {
	threshold int
	bytesMax  int64
	bytes     atomic.Int64
}

// NewLargeRequests returns the limit on large requests. frameBytesMax is the server's usual limit for the length of a frame.
func NewLargeRequests(t Throttle, frameBytesMax int) *LargeRequests {
	return &LargeRequests{threshold: min(cmp.Or(t.LargeThreshold, frameBytesMax), frameBytesMax), bytesMax: int64(t.LargeBytesMax)}
}

// IsLarge reports whether a request of n bytes counts toward the limit.
func (l *LargeRequests) IsLarge(n int) bool { return n > l.threshold }

// Reserve counts a request of n bytes toward the limit, and stores n in *share for Release. It does nothing if the
// request is small, or is already counted. If the request does not fit, it logs the refusal and returns false.
func (l *LargeRequests) Reserve(share *int, n int, who *identity.Client) (fits bool) {
	if !l.IsLarge(n) || *share > 0 {
		return true
	}
	return l.reserve(share, n, who)
}

func (l *LargeRequests) reserve(share *int, n int, who *identity.Client) bool {
	reserved := l.bytes.Add(int64(n))
	if l.bytesMax > 0 && reserved > l.bytesMax {
		l.bytes.Add(-int64(n))
		who.LogRefusal(clientlog.NoSpaceForRequest, clientlog.Details{Size: int64(n), Limit: l.bytesMax})
		return false
	}
	*share = n
	return true
}

// Release ends a reservation, if there is one.
func (l *LargeRequests) Release(share *int) {
	if *share > 0 {
		l.bytes.Add(-int64(*share))
		*share = 0
	}
}

// Bytes returns the reserved bytes.
func (l *LargeRequests) Bytes() int64 { return l.bytes.Load() }
