// Package logqueue writes log lines in the background, because an event loop must not wait for a disk or a terminal.
//
// Contract: Write never waits for the output, and a line is never held back until a later one arrives. If too many
// lines are queued, the older half is dropped, and a line in its place says so. Close waits only for a limited time.
//
// zerolog's diode cannot do this job. Its reader can miss a wake-up, so a quiet server would hold back its last line.
package logqueue

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"time"
)

// LinesMax is how many lines may wait for a slow output.
const LinesMax = 4096

// CloseTimeout is how long a stalled reader of a log may delay the end of a process.
const CloseTimeout = 2 * time.Second

// Queue is a writer for which each Write is one line. It is safe for concurrent use.
type Queue struct {
	written chan struct{} // closed after the last line

	mu      sync.Mutex
	changed sync.Cond
	lines   [][]byte
	dropped int // how many lines are missing before the first one
	closed  bool
}

// New returns a queue that writes to the given output until it is closed.
func New(out io.Writer) *Queue {
	q := &Queue{written: make(chan struct{})}
	q.changed.L = &q.mu
	go q.writeTo(out)
	return q
}

// Write queues a copy of the line. After Close it discards the line, because background tasks may still log.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return len(line), nil
	}
	// Drop half of the queue at once. Dropping single lines would fill a slow output with reports about dropped lines.
	if len(q.lines) == LinesMax {
		q.removeOldest(LinesMax / 2)
		q.dropped += LinesMax / 2
	}
	q.lines = append(q.lines, bytes.Clone(line))
	q.changed.Signal()
	return len(line), nil
}

// Close returns when all queued lines are written, or after CloseTimeout. It leaves the output open.
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	q.changed.Signal()
	q.mu.Unlock()
	select {
	case <-q.written:
	case <-time.After(CloseTimeout):
	}
}

func (q *Queue) writeTo(out io.Writer) {
	defer close(q.written)
	for {
		line, dropped, ok := q.next()
		if !ok {
			return
		}
		if dropped > 0 {
			ReportDropped(out, dropped)
		}
		_, _ = out.Write(line) // there is nowhere to report an error
	}
}

// next waits for a line, and says how many were dropped before it. It returns false once the queue is closed and empty.
func (q *Queue) next() (line []byte, dropped int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for len(q.lines) == 0 {
		if q.closed {
			return nil, 0, false
		}
		q.changed.Wait()
	}
	line, dropped = q.lines[0], q.dropped
	q.removeOldest(1)
	q.dropped = 0
	return line, dropped, true
}

func (q *Queue) removeOldest(count int) {
	clear(q.lines[:count])
	q.lines = q.lines[count:]
}

// ReportDropped writes the line that stands for dropped ones.
func ReportDropped(out io.Writer, count int) {
	_, _ = fmt.Fprintf(out, `{"level":"warn","message":"%d log lines were dropped"}`+"\n", count)
}
