package engine

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/zab"
)

// logReader is the worker that reads old records for a follower.
type logReader struct {
	e       *Engine
	request zab.LogRead
}

func (r *logReader) Step() worker.Next {
	raw, err := r.e.disk.ReadLog(r.request.After, r.request.MaxBytes)
	if err != nil {
		r.failed(err)
	}
	r.e.Post(func() { r.e.replica.Core().LogRead(r.request.Link, r.request.After, raw) })
	return worker.Next{State: worker.Done}
}

// failed tells the event loop about an error, unless it is normal.
func (r *logReader) failed(err error) {
	exhausted := r.e.Lack(err)
	if exhausted {
		return // the log is fine, and a later read may succeed
	}
	if errors.Is(err, wal.ErrTrimmed) || errors.Is(err, wal.ErrUnknown) {
		return // the log does not have the records
	}
	r.e.Post(r.e.onUnreadableLog)
}
