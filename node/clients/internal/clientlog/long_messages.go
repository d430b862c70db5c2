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

// longMessagesKept is how many of the latest long messages are kept, each for another znode.
const longMessagesKept = 3

// PathOf returns the znode of a message, which not every client may see.
func PathOf(m *LongMessage) string { return m.path }

// RefuseLong is Refuse for a long "request" or "reply". It keeps the message if that names a znode.
func (l *Log) RefuseLong(kind string, r *Refusal, client string, d Details) {
	if d.Path == "" {
		l.Refuse(r, client, d)
		return
	}
	d.code = diagnosis.LargeZnode
	l.Refuse(r, client, d)
	m := LongMessage{Kind: kind, Bytes: d.Size, Limit: d.Limit, at: l.now()}
	m.path = strings.Clone(d.Path[:min(len(d.Path), printedPathBytesMax+1)])
	l.mu.Lock()
	defer l.mu.Unlock()
	l.longMessages = slices.DeleteFunc(l.longMessages, func(other LongMessage) bool { return other.path == m.path })
	l.longMessages = append(l.longMessages[max(0, len(l.longMessages)+1-longMessagesKept):], m)
}

// LongMessages returns the latest long messages within a time before now.
func (l *Log) LongMessages(within time.Duration) []LongMessage {
	since := l.now() - within
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.longMessages), func(m LongMessage) bool { return m.at < since })
}
