package wal

import (
	"sort"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// BytesAfter returns about how long the records after z are, without compression. The index is sparse, so the result may lack
// the first few of them. It does not use the disk.
func (l *Log) BytesAfter(z zxid.Zxid) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sum int64
	for _, s := range l.segs {
		i := sort.Search(len(s.index), func(i int) bool { return s.index[i].first > z })
		if i < len(s.index) {
			sum += s.frameBytes - s.bytesBefore[i]
		}
	}
	return sum
}
