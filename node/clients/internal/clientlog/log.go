package clientlog

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
)

// Interval is the shortest time between two identical lines in the log.
const Interval = time.Minute

// Log counts refusals, and queues their log lines.
type Log struct {
	logger   *zerolog.Logger
	counters *counters.Counters
	now      func() time.Duration

	mu           sync.Mutex
	refusals     throttle
	notices      throttle
	longMessages []LongMessage // the oldest first
}

// New returns an empty log.
func New(logger *zerolog.Logger, c *counters.Counters, now func() time.Duration) *Log {
	return &Log{
		logger:   logger,
		counters: c,
		now:      now,
		refusals: throttle{lines: map[Notice]*loglimit.Limiter{}},
		notices:  throttle{lines: map[Notice]*loglimit.Limiter{}},
	}
}

// Counters returns the counters of the refusals.
func (l *Log) Counters() *counters.Counters { return l.counters }

// Details describe one refusal. Zero values are left out.
type Details struct {
	Subject string // completes the message
	Path    string
	Size    int64
	Limit   int64
	Setting string // used if the Refusal names no setting
	Cause   error

	code diagnosis.Code
}

// CountRefusal counts a refusal without logging it.
func (l *Log) CountRefusal(r *Refusal) {
	if r.metric.Of != nil {
		r.metric.Of(l.counters).Add(1)
	}
}

// LogRefusal counts a refusal of the client with this address, and logs it unless its message has appeared in the last minute.
func (l *Log) LogRefusal(r *Refusal, client string, d Details) {
	l.CountRefusal(r)
	message := strings.Replace(r.message, "%s", d.Subject, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refusals.enqueueIfAllowed(Notice{Message: message}, l.now(), func(e *zerolog.Event) {
		e.Str("client", client).EmbedObject(cmp.Or(r.code, d.code))
		if d.Cause != nil {
			e.Err(d.Cause)
		}
		if d.Path != "" {
			e.Str("path", PrintablePath(d.Path))
		}
		if d.Size > 0 {
			e.Int64("size", d.Size)
		}
		if d.Limit > 0 {
			e.Int64("limit", d.Limit)
		}
		if setting := cmp.Or(r.setting, d.Setting); setting != "" {
			e.Str("setting", setting)
		}
		if r.metric.Name == "" {
			e.Msg(message + "; further ones are not logged for a minute")
			return
		}
		e.Str("metric", r.metric.Name).Msg(message + "; for a minute, further ones are only counted")
	})
}

// Notice is a line that is logged once a minute for each set of identities, whereas a Refusal is logged once a minute
// for all clients together. An operator who introduces access rules or changes a password needs to see every client
// that is affected.
type Notice struct {
	Message string
	Who     string // the client's identities
	Rule    string // the path of an access rule; "" for none
	// Needs says what the client lacks. It is "read" or "write" if the rule's list of that name would have to include
	// the client, and otherwise "admin rights".
	Needs   string
	Command string // the four-letter word or admin command that needs admin rights
}

// Request is the first request that has caused a notice.
type Request struct {
	Client, Operation, Path string
}

// LogNotice queues a notice for the log, and reports whether it did. It leaves the notice out if the same one was logged
// within the last Interval, or if too many different ones were logged recently.
func (l *Log) LogNotice(n Notice, first Request) (logged bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.notices.enqueueIfAllowed(n, l.now(), func(e *zerolog.Event) {
		e.Str("client", first.Client).Str("identities", PrintablePath(n.Who))
		if n.Rule != "" {
			e.Str("operation", first.Operation).Str("path", PrintablePath(first.Path)).Str("rule", n.Rule).Str("needs", n.Needs)
		} else if n.Command != "" {
			e.Str("operation", n.Command).Str("needs", n.Needs)
		}
		e.Msg(n.Message)
	})
}

// ResetNoticeRateLimits lets all notices be logged again.
func (l *Log) ResetNoticeRateLimits() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.notices.lines)
}

// Flush writes the waiting lines.
func (l *Log) Flush() {
	now := l.now()
	l.mu.Lock()
	refusals, _ := l.refusals.take(now)
	notices, omitted := l.notices.take(now)
	l.mu.Unlock()
	for _, write := range append(refusals, notices...) {
		write(l.logger.Warn()) //nolint:zerologlint // write sends the message
	}
	if omitted {
		l.logger.Warn().Int("limit", linesMax).Msg("too many warnings about access rules or old passwords " +
			"in one minute; further ones were suppressed")
	}
}
