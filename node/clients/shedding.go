package clients

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// refuseAfterShedding is how long new connections are refused after Relieve.
const refuseAfterShedding = time.Second

// Relieve closes up to a tenth of the connections, because the machine has run out of file descriptors or memory, and
// the server needs some for itself. It returns how many it closed.
func (s *Service) Relieve() int {
	s.refuseUntil.Store(int64(s.host.Now() + refuseAfterShedding))
	list := s.directory.newestOfLargestHosts()
	for _, c := range list {
		c.abort()
	}
	return len(list)
}

// newestOfLargestHosts returns the newest connections of the addresses that have the most, up to a tenth of all.
func (d *directory) newestOfLargestHosts() []*Conn {
	d.mu.Lock()
	defer d.mu.Unlock()
	largestCount := 0
	for _, n := range d.byHost {
		largestCount = max(largestCount, n)
	}
	list := make([]*Conn, 0, (len(d.conns)+9)/10)
	for _, c := range slices.Backward(d.order) {
		if len(list) == cap(list) {
			break
		}
		if c != nil && d.byHost[c.from.Address] > largestCount/2 {
			list = append(list, c)
		}
	}
	return list
}

// shedder is the worker that closes connections when clients leave too much unread, or have too many watches. The code that
// notices this holds locks, and cannot visit other connections.
type shedder struct {
	s    *Service
	wake func()
	due  atomic.Bool
}

func (w *shedder) request() {
	w.due.Store(true)
	w.wake()
}

func (w *shedder) Step() worker.Next {
	if w.s.serving.Shutdown() == serving.Stopped {
		return worker.Next{State: worker.Done}
	}
	due := w.due.Swap(false)
	if due {
		w.s.shedOutput()
		w.s.shedWatches()
	}
	return worker.Next{State: worker.Parked}
}
