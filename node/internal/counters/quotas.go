package counters

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// These constants limit the memory of ExceededQuotas. A longer path is cut.
const (
	fullQuotasMax     = 256
	quotaPathBytesMax = 200
)

// ExceededQuotas remembers the hard quotas that have refused a write most recently. Its lock may be taken while any other is held.
type ExceededQuotas struct {
	mu   sync.Mutex
	last map[string]time.Duration // by path, on the server's clock
}

// Add notes that the quota at path has refused a write.
func (q *ExceededQuotas) Add(path string, now time.Duration) {
	if len(path) > quotaPathBytesMax {
		path = strings.ToValidUTF8(path[:quotaPathBytesMax], "") + "…"
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.last == nil {
		q.last = map[string]time.Duration{}
	}
	q.last[path] = now
	if len(q.last) > fullQuotasMax {
		delete(q.last, slices.MaxFunc(slices.Collect(maps.Keys(q.last)), q.latestFirst))
	}
}

// Since returns the paths of the quotas that have refused a write since then, the latest first.
func (q *ExceededQuotas) Since(then time.Duration) []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	paths := slices.SortedFunc(maps.Keys(q.last), q.latestFirst)
	return slices.DeleteFunc(paths, func(path string) bool { return q.last[path] < then })
}

func (q *ExceededQuotas) latestFirst(a, b string) int {
	return cmp.Or(cmp.Compare(q.last[b], q.last[a]), strings.Compare(a, b))
}
