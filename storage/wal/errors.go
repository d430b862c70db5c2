package wal

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

var (
	// ErrCorrupt: data that was durable is damaged. The error is a *CorruptError.
	ErrCorrupt = errors.New("corrupt log")
	// ErrMissing: there is no log, but there must be one.
	ErrMissing = errors.New("the log is missing")
	// ErrForeign: the log belongs to another cluster.
	ErrForeign = errors.New("the log belongs to another cluster")
	// ErrFailed: an earlier write or fsync failed; the process must end
	// (rule failed-sync-is-final).
	ErrFailed = errors.New("an earlier write to the log failed")
	// ErrGap: the record does not follow the last one.
	ErrGap = errors.New("gap in the log")
	// ErrChain: the record belongs to another history.
	ErrChain = errors.New("the record does not match the log's history")
	// ErrTrimmed: the position is before the log's base.
	ErrTrimmed = errors.New("the records were trimmed")
	// ErrUnknown: the position is not in the log.
	ErrUnknown = errors.New("not in the log")
	// ErrClosed: the log was closed.
	ErrClosed = errors.New("the log is closed")
)

// CorruptError says where the log is damaged.
type CorruptError struct {
	File   string
	Offset int64
	After  zxid.Zxid // the last good record before the damage
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%v: %s at byte %d, after record %v: %s", ErrCorrupt, e.File, e.Offset, e.After, e.Reason)
}

// Unwrap makes errors.Is(err, ErrCorrupt) true.
func (e *CorruptError) Unwrap() error { return ErrCorrupt }
