package clientlog

import (
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// A znode or a list of children that outgrows the frame limit makes its clients reconnect for ever. So the latest long requests and
// replies are kept with their znodes, for the commands that diagnose a cluster.

// LongMessage is a request or a reply that was close to its limit, or above it.
type LongMessage struct {
	Kind         string // "request" or "reply"
	Bytes, Limit int64

	path string
	at   time.Duration
}

// longMessagesKept is how many of the latest long messages are kept, at most one for each znode.
const longMessagesKept = 3

// PathOf returns the path of a message's znode. The field is unexported because not every client may see it.
func PathOf(m *LongMessage) string { return m.path }

// LogOversized is LogRefusal for a long message, whose kind is "request" or "reply". If d has a path, it also keeps the
// message for LongMessages.
func (l *Log) LogOversized(kind string, r *Refusal, client string, d Details) {
	if d.Path == "" {
		l.LogRefusal(r, client, d)
		return
	}
	d.code = diagnosis.LargeZnode
	l.LogRefusal(r, client, d)
	m := LongMessage{Kind: kind, Bytes: d.Size, Limit: d.Limit, at: l.now()}
	m.path = strings.Clone(d.Path[:min(len(d.Path), printedPathBytesMax+1)])
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longMessages = slices.DeleteFunc(l.longMessages, func(other LongMessage) bool { return other.path == m.path })
	l.longMessages = append(l.longMessages[max(0, len(l.longMessages)+1-longMessagesKept):], m)
}

// LongMessages returns the latest long messages that are no older than the given duration.
func (l *Log) LongMessages(within time.Duration) []LongMessage {
	since := l.now() - within
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.longMessages), func(m LongMessage) bool { return m.at < since })
}
