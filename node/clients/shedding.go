package clients

import (
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// refuseAfterShedding is how long new connections are refused after ShedLoad.
const refuseAfterShedding = time.Second

// ShedLoad closes up to a tenth of the connections, because the machine has run out of file descriptors or memory, and
// the server needs some for itself. It returns how many it closed.
func (s *Service) ShedLoad() int {
	s.refuseUntil.Store(int64(s.host.Now() + refuseAfterShedding))
	list := s.conns.NewestOfBusiestHosts()
	for _, c := range list {
		c.abort()
	}
	return len(list)
}

// shedder is the worker that closes connections when clients leave too much unread, or have too many watches. It is a
// separate worker because the code that notices the overflow holds locks, and so cannot visit other connections.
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
	if w.s.serving.ShutdownStage() == serving.Stopped {
		return worker.Next{State: worker.Done}
	}
	due := w.due.Swap(false)
	if due {
		w.s.closeSlowestReaders()
		w.s.closeLargestWatchers()
	}
	return worker.Next{State: worker.Parked}
}

// closeLargestWatchers closes the connections with the most watches until the remaining watches no longer overflow their limit.
// The sessions of these clients continue.
func (s *Service) closeLargestWatchers() {
	bytes := s.MemoryUsage()[usage.Watches].Bytes
	if !s.watchLimit.IsFarExceededBy(bytes) {
		return
	}
	for _, w := range s.connsByWatchMemory() {
		if !s.watchLimit.IsFarExceededBy(bytes) {
			return
		}
		bytes -= w.bytes
		w.mu.Lock()
		if w.stage != closed {
			w.client.LogRefusal(clientlog.MostWatches, clientlog.Details{Size: w.bytes, Limit: s.opt.WatchesBytesMax})
			w.abortLocked()
		}
		w.mu.Unlock()
	}
}

// closeIdleTLSConnsOverLimit closes idle connections whose TLS record buffers have grown, for as long as these buffers push the
// sessions over their memory limit. Nothing else frees such a buffer. The clients reconnect, and their sessions
// continue.
func (s *Service) closeIdleTLSConnsOverLimit() {
	limit := s.opt.SessionsBytesMax
	if limit == 0 || !s.tlsBuffers.InUse() {
		return
	}
	parts := s.memoryWithoutTLS()
	counted := s.tlsBuffers.ExcessBytes(s.opt.TotalMemoryBytes, parts)
	excess := min(counted, parts[usage.Sessions].Bytes+counted-limit)
	if excess <= 0 {
		return
	}
	for _, c := range s.conns.All() {
		if excess <= 0 {
			return
		}
		if c.tls.Bytes() <= usage.TLSIdleBytes {
			continue
		}
		c.mu.Lock()
		if c.stage < flushing && c.queue.Len() == 0 && !c.flow.PauseReason().Rule().Alive {
			c.client.LogRefusal(clientlog.TLSBuffersFreed, clientlog.Details{Limit: limit})
			c.closeLettingSidecarResume()
		}
		if c.stage >= flushing {
			excess -= usage.TLSRecordBytes
		}
		c.mu.Unlock()
	}
}
