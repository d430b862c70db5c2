package audit

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/logqueue"
	"github.com/zabkeeper/zabkeeper/node/clients"
)

// queuedMax is the number of entries that may wait for the disk.
const queuedMax = 100_000

// Log is an open audit log. Any goroutine may call Add.
type Log struct {
	path  string
	json  bool
	gaps  lostEntries
	guard diskSpaceGuard
	space spaceWait

	mu      sync.Mutex
	queued  []clients.Audited
	dropped int
	closed  bool
	wake    chan struct{}
	done    chan struct{}

	file *os.File // only the method run replaces it, with mu held
}

// Open opens the file at path, or creates it, and appends entries to it. The callback learns of lost entries, at most once
// a minute.
func Open(path string, json bool, report func(error)) (*Log, error) {
	l := &Log{path: path, json: json, wake: make(chan struct{}, 1), done: make(chan struct{})}
	l.gaps.path, l.gaps.report = path, report
	l.space.closing = make(chan struct{})
	if err := l.reopen(); err != nil {
		return nil, fmt.Errorf("audit log: %w", err)
	}
	go l.run()
	return l, nil
}

// Path returns the path of the file.
func (l *Log) Path() string { return l.path }

// LostEntries returns how many entries the log has dropped, or failed to write.
func (l *Log) LostEntries() uint64 { return l.gaps.total.Load() }

// DropEntriesWhen makes the log drop new entries while the function returns true, because its disk is needed for other files. The
// function may block.
func (l *Log) DropEntriesWhen(mustYield func() bool) { l.guard.mustYield.Store(&mustYield) }

// Add queues an entry and returns at once.
func (l *Log) Add(e *clients.Audited) {
	l.mu.Lock()
	if len(l.queued) == queuedMax {
		l.dropped++
	} else {
		l.queued = append(l.queued, *e)
	}
	first := len(l.queued) == 1
	l.mu.Unlock()
	if first {
		l.wakeWriter()
	}
}

func (l *Log) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Close writes the waiting entries and closes the file.
func (l *Log) Close() error {
	l.mu.Lock()
	if !l.closed {
		close(l.space.closing)
	}
	l.closed = true
	// The file may be a pipe with a stalled reader. A file on a disk has no deadline.
	_ = l.file.SetWriteDeadline(time.Now().Add(logqueue.CloseTimeout))
	l.mu.Unlock()
	l.wakeWriter()
	<-l.done
	return l.file.Close()
}

func (l *Log) run() {
	defer close(l.done)
	var spare []clients.Audited
	for {
		select {
		case <-l.wake:
		case <-l.gaps.quietUntil:
			l.gaps.reportUnreported()
			continue
		}
		l.mu.Lock()
		batch, dropped, closed := l.queued, l.dropped, l.closed
		l.queued, l.dropped = spare[:0], 0
		l.mu.Unlock()
		l.gaps.add(dropped, errSlowDisk)
		l.gaps.add(l.write(batch))
		clear(batch)
		spare = batch
		if cap(spare) > queuedMax/10 {
			spare = nil
		}
		if closed {
			l.gaps.reportUnreported()
			return
		}
	}
}

// write appends entries to the file. It returns how many of them it has lost, and why.
func (l *Log) write(batch []clients.Audited) (lost int, cause error) {
	if l.wasRotated() {
		if err := l.reopen(); err != nil {
			return len(batch), err
		}
	}
	now := time.Now()
	w := bufio.NewWriterSize(retryingWriter{l.file, &l.space}, 1<<16)
	for i := range batch {
		line := ""
		if l.json {
			line = formatJSON(&batch[i])
		} else {
			line = formatText(&batch[i])
		}
		if !l.guard.admitEntry(now, len(line)) {
			lost, cause = len(batch)-i, errNoSpace
			break
		}
		_, _ = w.WriteString(line) // Flush returns the error
	}
	if err := w.Flush(); err != nil {
		return len(batch), err
	}
	return lost, cause
}

// wasRotated reports whether the path no longer leads to the open file. That happens when the log is rotated, which is done
// by renaming it.
func (l *Log) wasRotated() bool {
	now, err := os.Stat(l.path)
	if err != nil {
		return errors.Is(err, os.ErrNotExist)
	}
	open, err := l.file.Stat()
	return err == nil && !os.SameFile(now, open)
}

func (l *Log) reopen() error {
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	if l.file != nil {
		_ = l.file.Close() // it was flushed
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.file = f
	return nil
}

// ServerEntry returns an entry for an operation of the server itself.
func ServerEntry(operation, result string) *clients.Audited {
	return &clients.Audited{Time: time.Now(), User: UserName(), Operation: operation, Result: result}
}

// UserName returns the user that the process runs as.
func UserName() string {
	u, err := user.Current()
	if err != nil {
		return strconv.Itoa(os.Getuid())
	}
	return u.Username
}
