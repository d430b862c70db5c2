package engine

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ReadLog returns the encoded records that follow the given zxid. Records that this server had applied before the call
// are committed; later ones may not be. While a truncation of the log has not reached the disk yet, ReadLog returns
// nothing, because the disk still has the records that the truncation drops, and their zxids can be lower than those of
// applied records (rule disk-reads-may-be-stale). Any goroutine may call it.
func (e *Engine) ReadLog(after zxid.Zxid, maxBytes int) ([]byte, error) {
	if e.log.truncations.Load() > 0 {
		return nil, nil
	}
	return e.disk.ReadLog(after, maxBytes)
}

// logReader is the worker that reads old records for a follower. It reads in one step and delivers in the next, so that the
// simulator can let the log change in between.
type logReader struct {
	e       *Engine
	request zab.LogRead
	done    bool
	raw     []byte
}

func (r *logReader) Step() worker.Next {
	if !r.done {
		raw, err := r.e.disk.ReadLog(r.request.After, r.request.MaxBytes)
		if err != nil {
			r.handleReadError(err)
		}
		r.raw = raw
		r.done = true
		return worker.Next{State: worker.Again}
	}
	r.e.Post(func() { r.e.replica.Core().LogRead(r.request.Link, r.request.After, r.raw) })
	return worker.Next{State: worker.Done}
}

// handleReadError tells the event loop about an error, unless it is normal.
func (r *logReader) handleReadError(err error) {
	exhausted := r.e.ShedIfExhausted(err)
	if exhausted {
		return // the log is fine, and a later read may succeed
	}
	if errors.Is(err, wal.ErrTrimmed) || errors.Is(err, wal.ErrUnknown) {
		return // the log does not have the records
	}
	r.e.Post(r.e.onUnreadableLog)
}
