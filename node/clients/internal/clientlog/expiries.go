package clientlog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Up to expiryLinesMax expiries in a row get a line each, and then one in each expiryLineEvery. The
// others are summarized.
const (
	expiryLinesMax     = 100
	expiryLineEvery    = 100 * time.Millisecond
	expirySummaryAfter = 2 * time.Second
	burstAddressesMax  = 1000
	burstExamples      = 5
)

// Expiries logs the sessions that have expired. Only the event loop uses it.
type Expiries struct {
	lines *loglimit.Limiter
	burst *expiryBurst // nil if every expiry has been logged
}

// expiryBurst sums up expiries that got no line of their own.
type expiryBurst struct {
	began            time.Duration
	ephemerals       int
	clients, servers map[string]int
}

// NewExpiries returns a log without expiries.
func NewExpiries() Expiries {
	return Expiries{lines: &loglimit.Limiter{Period: expiryLineEvery, Burst: expiryLinesMax}}
}

// Add logs an expiry.
func (x *Expiries) Add(log *zerolog.Logger, expiry *tree.Expiry, now time.Duration) {
	if expiry.LoginRefused { // the refusal is in the log already
		return
	}
	address := cmp.Or(expiry.Client.Address, "unknown")
	if !x.lines.AllowAt(now) {
		if x.burst == nil {
			x.burst = &expiryBurst{began: now, clients: map[string]int{}, servers: map[string]int{}}
		}
		x.burst.add(expiry, address)
		return
	}
	e := log.Info().Str("session", fmt.Sprintf("0x%x", expiry.Session.ID)).Str("client", address)
	if len(expiry.Client.Identities) > 0 {
		e.Str("identities", JoinEscaped(expiry.Client.Identities))
	}
	e.Uint32("client_server", uint32(expiry.Session.Owner))
	if expiry.SilenceMs > 0 {
		e.Int64("silence_ms", expiry.SilenceMs)
	}
	e.Int32("timeout_ms", expiry.Session.TimeoutMs).Int("ephemerals", expiry.Ephemerals)
	if len(expiry.Examples) > 0 {
		e.Str("paths", JoinEscaped(expiry.Examples))
	}
	e.Msg("session expired: its client was silent for too long")
}

func (b *expiryBurst) add(expiry *tree.Expiry, address string) {
	b.ephemerals += expiry.Ephemerals
	b.servers[strconv.Itoa(int(expiry.Session.Owner))]++
	if len(b.clients) < burstAddressesMax || b.clients[address] > 0 {
		b.clients[address]++
	}
}

// Summarize logs the expiries that got no line of their own.
func (x *Expiries) Summarize(log *zerolog.Logger, now time.Duration) {
	burst := x.burst
	if burst == nil || now-burst.began < expirySummaryAfter {
		return
	}
	x.burst = nil
	log.Warn().Int("sessions", x.lines.TakeOmitted()).Int("ephemerals", burst.ephemerals).Str("clients", formatTopCounts(burst.clients)).
		Str("client_servers", formatTopCounts(burst.servers)).Msg("more sessions expired; 'zabkeeper history --since 10m' lists each")
}

func formatTopCounts(counts map[string]int) string {
	names := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(names, func(a, b string) int { return counts[b] - counts[a] })
	names = names[:min(len(names), burstExamples)]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s (%d)", name, counts[name])
	}
	return strings.Join(names, ", ")
}
