package tracing

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// KeptBytesMax limits the messages that a server keeps in each of its two logs (see Recorder). The limit applies to
	// the log as a whole, however many watchers read it.
	KeptBytesMax = 2 << 20
	// recordFor is how long a server keeps recording after a Read. It gives a watcher that lost its connection time to
	// reconnect through another server.
	recordFor = 30 * time.Second
	// CountFor is how long after a Read a server keeps counting the messages that it sends, so that a suspended watcher
	// can learn how many it has missed.
	CountFor = 10 * time.Minute
)

// Recorder keeps the recent messages of one server. Its zero value is ready, and any goroutine may use it.
type Recorder struct {
	// Most watchers do not ask for periodic messages. Those watchers read withoutPeriodic, so that heartbeats neither
	// evict the messages that they want nor count as missed.
	withoutPeriodic log
	withPeriodic    log

	now func() time.Time // nil for the machine's clock
}

// Watched reports whether the server must pass its messages to Add or Count.
func (r *Recorder) Watched() bool { return r.withoutPeriodic.watched() || r.withPeriodic.watched() }

// Records reports whether periodic messages (or, if the argument is false, the other messages) are being recorded. If
// they are not, the caller can use Count, and need not fill in the whole Message.
func (r *Recorder) Records(periodic bool) bool {
	return r.withPeriodic.records() || !periodic && r.withoutPeriodic.records()
}

// Add records a message, and sets its time.
func (r *Recorder) Add(m *Message) { r.note(m, true) }

// Count notes a message that is not recorded. Only its fields Received and Periodic matter.
func (r *Recorder) Count(m *Message) { r.note(m, false) }

func (r *Recorder) note(m *Message, keep bool) {
	now := r.time()
	m.TimeNs = now.UnixNano()
	r.withPeriodic.note(m, keep, now)
	if m.Periodic {
		// This log does not take the message, but must still check whether its recording has expired. An idle server
		// has only periodic messages, and would otherwise never stop recording.
		r.withoutPeriodic.note(nil, false, now)
	} else {
		r.withoutPeriodic.note(m, keep, now)
	}
}

// Read returns the messages after a cursor, up to a total size of about bytesMax. If there are any, it returns at least
// one, however large. It also begins or extends the recording.
func (r *Recorder) Read(periodic bool, from Cursor, bytesMax int) Batch {
	if periodic {
		return r.withPeriodic.read(from, bytesMax, r.time())
	}
	return r.withoutPeriodic.read(from, bytesMax, r.time())
}

func (r *Recorder) time() time.Time {
	if r.now != nil {
		return r.now()
	}
	return time.Now()
}

// The modes of a log.
const (
	off int32 = iota
	counting
	recording
)

// log is a queue of messages, from which the oldest drop out.
type log struct {
	mode atomic.Int32 // changes only under mu

	mu      sync.Mutex
	readAt  time.Time
	end     Cursor // after the newest message
	entries []entry
	bytes   int // the size of all entries
}

type entry struct {
	Message
	sent uint64 // Cursor.Sent after this message
}

func (l *log) watched() bool { return l.mode.Load() != off }
func (l *log) records() bool { return l.mode.Load() == recording }

// note stops the recording if it has expired. Unless m is nil, it then counts m, and also stores m if the argument
// 'keep' is set.
func (l *log) note(m *Message, keep bool, now time.Time) {
	if !l.watched() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire(now)
	if m == nil {
		return
	}
	if !m.Received {
		l.end.Sent++
	}
	if keep && l.records() {
		l.push(m)
	}
}

// expire drops the entries if no watcher has read them for some time. After recordFor the log only counts messages, and
// after CountFor it is off.
func (l *log) expire(now time.Time) {
	switch unread := now.Sub(l.readAt); {
	case unread > CountFor:
		l.mode.Store(off)
	case unread > recordFor:
		l.mode.Store(counting)
	default:
		return
	}
	l.entries = nil
	l.bytes = 0
}

func (l *log) push(m *Message) {
	l.entries = append(l.entries, entry{*m, l.end.Sent})
	l.end.Next++
	l.bytes += m.size()
	for l.bytes > KeptBytesMax {
		l.bytes -= l.entries[0].size()
		l.entries[0] = entry{}
		l.entries = l.entries[1:]
	}
}

func (l *log) read(from Cursor, bytesMax int, now time.Time) Batch {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.watched() {
		l.end = Cursor{Recording: rand.Uint64() | 1}
	}
	l.mode.Store(recording)
	l.readAt = now
	if from.Recording != l.end.Recording || from.Next > l.end.Next || from.Sent > l.end.Sent {
		return Batch{Cursor: l.end}
	}

	count := min(l.end.Next-from.Next, uint64(len(l.entries)))
	unread := l.entries[uint64(len(l.entries))-count:]
	batch := Batch{Cursor: l.end}
	accounted := from.Sent // how many sent messages the watcher has received or been told about
	bytes := 0
	for i := range unread {
		e := &unread[i]
		bytes += e.size()
		if i > 0 && bytes > bytesMax {
			batch.More = true
			batch.Cursor.Next -= uint64(len(unread) - i)
			batch.Cursor.Sent = unread[i-1].sent
			break
		}
		batch.Messages = append(batch.Messages, e.Message)
		if !e.Received {
			accounted++
		}
	}
	batch.Missed = max(batch.Cursor.Sent, accounted) - accounted
	return batch
}
