package tree

import (
	"fmt"
	"testing"
)

// TestAscendingNamesFillChunks: a later sibling, such as /zookeeper, must not leave every chunk half empty.
func TestAscendingNamesFillChunks(t *testing.T) {
	l := childList{store: &nodeStore{}}
	add := func(name string) {
		n := l.store.allocate()
		setText(n, n.initialRevision(), name, nil)
		l.insert(n)
	}
	add("zookeeper")
	const full = 10
	for i := range full * chunkMax {
		add(fmt.Sprintf("n%04d", i))
	}
	if len(l.chunks) > full+1 {
		t.Errorf("%d names are in %d chunks, want %d", l.count, len(l.chunks), full+1)
	}
}
