package engine

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// snapshotWriter is the worker that writes one snapshot in small pieces.
type snapshotWriter struct {
	e        *Engine
	snapshot *disk.Snapshot
	covers   logSize // the size of the log when the snapshot began
	digest   uint64
	began    time.Duration
	worked   time.Duration // time worked since the last pause
	urgent   atomic.Bool   // a follower waits for it

	treeBytes   int64
	reservation int64 // the space that the log writer allocates for the file; 0 for none
}

// The writer works for a moment and then pauses for as long, so that reads and writes get their turn. It does not pause while a
// follower waits for the snapshot, or while the tree's image for the snapshot takes too much memory.
const (
	paceWork     = time.Millisecond
	pacePauseMax = 50 * time.Millisecond
)

// errStopping is the reason for abandoning a snapshot.
var errStopping = errors.New("the server is stopping")

// errLogNeedsSpace is the reason for abandoning a snapshot that waits for the log, while the log waits for the snapshot's space.
var errLogNeedsSpace = errors.New("the disk is full, and the log needs the snapshot's space")

// logLagRetry is how often the writer checks whether this server's own log has caught up.
const logLagRetry = time.Millisecond

// Step implements worker.Worker and does one piece of the work.
func (w *snapshotWriter) Step() worker.Next {
	s := w.snapshot
	start := w.e.host.Now()
	if w.e.stopping.Load() {
		w.end(errStopping)
		return worker.Next{State: worker.Done}
	}
	if !s.ImageComplete() {
		w.e.state.RLock()
		s.CopyNextChunk()
		w.e.state.RUnlock()
	} else if s.MustWaitForLog() {
		if w.e.log.space.logWaitsForSpace.Load() {
			w.end(errLogNeedsSpace)
			return worker.Next{State: worker.Done}
		}
		return worker.Next{State: worker.Parked, At: start + logLagRetry}
	}
	done, err := s.WriteStep()
	if done || err != nil {
		w.end(err)
		return worker.Next{State: worker.Done}
	}
	now := w.e.host.Now()
	w.worked += now - start
	if w.worked < paceWork || w.urgent.Load() || s.CopyFallsBehind() {
		return worker.Next{State: worker.Again}
	}
	pause := min(w.worked, pacePauseMax)
	w.worked = 0
	return worker.Next{State: worker.Parked, At: now + pause}
}

func (w *snapshotWriter) releaseImage() {
	w.e.state.Lock()
	defer w.e.state.Unlock()
	w.snapshot.ReleaseImage()
}

// end releases the image of the tree, removes the file after an error, and reports to the event loop.
func (w *snapshotWriter) end(err error) {
	w.releaseImage()
	if err != nil {
		err = errors.Join(err, w.snapshot.Abort())
	}
	w.e.Counters.Snapshot.Observe(w.e.host.Now() - w.began)
	w.e.Post(func() { w.e.onSnapshotWriterDone(w.snapshot.Zxid(), w.digest, err) })
}
