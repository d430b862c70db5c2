package clients

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
)

// Of the expiries in a period, expiryLinesMax get a line each. The others are summarized.
const (
	expiryLinesMax     = 100
	expiryPeriod       = 10 * time.Second
	expirySummaryAfter = 2 * time.Second
	burstAddressesMax  = 1000
	burstExamples      = 5
)

// expiryLog says which sessions have expired. Only the event loop uses it.
type expiryLog struct {
	began       time.Duration // when the current period began
	lines       int           // how many expiries got a line in it
	expiryBurst *expiryBurst  // nil if every expiry has been logged
}

// expiryBurst sums up expiries that got no line of their own.
type expiryBurst struct {
	began                time.Duration
	sessions, ephemerals int
	clients, servers     map[string]int
}

// Expired logs an expiry. The event loop calls it without a lock.
func (s *Service) Expired(expiry *tree.Expiry) {
	state := &s.expiries
	now := s.host.Now()
	if state.lines == 0 || now-state.began >= expiryPeriod {
		state.began = now
		state.lines = 0
	}
	address := cmp.Or(expiry.Client.Address, "unknown")
	if state.lines >= expiryLinesMax {
		if state.expiryBurst == nil {
			state.expiryBurst = &expiryBurst{began: now, clients: map[string]int{}, servers: map[string]int{}}
		}
		state.expiryBurst.add(expiry, address)
		return
	}
	state.lines++
	e := s.opt.Log.Info().Str("session", fmt.Sprintf("0x%x", expiry.Session.ID)).Str("client", address)
	if len(expiry.Client.Identities) > 0 {
		e.Str("identities", escaped(expiry.Client.Identities))
	}
	e.Uint32("client_server", uint32(expiry.Session.Owner))
	if expiry.SilenceMs > 0 {
		e.Int64("silence_ms", expiry.SilenceMs)
	}
	e.Int32("timeout_ms", expiry.Session.TimeoutMs).Int("ephemerals", expiry.Ephemerals)
	if len(expiry.Examples) > 0 {
		e.Str("paths", escaped(expiry.Examples))
	}
	e.Msg("session expired: its client was silent for too long")
}

// escaped lists texts of a client, shortened and with an escape sequence for every character that is not printable.
func escaped(texts []string) string {
	var list []string
	for _, text := range texts[:min(len(texts), burstExamples)] {
		quoted := fmt.Sprintf("%.200q", text)
		list = append(list, quoted[1:len(quoted)-1])
	}
	return strings.Join(list, ", ")
}

func (b *expiryBurst) add(expiry *tree.Expiry, address string) {
	b.sessions++
	b.ephemerals += expiry.Ephemerals
	b.servers[strconv.Itoa(int(expiry.Session.Owner))]++
	if len(b.clients) < burstAddressesMax || b.clients[address] > 0 {
		b.clients[address]++
	}
}

// summarizeExpiries logs the expiries that got no line of their own.
func (s *Service) summarizeExpiries(now time.Duration) {
	burst := s.expiries.expiryBurst
	if burst == nil || now-burst.began < expirySummaryAfter {
		return
	}
	s.expiries.expiryBurst = nil
	s.opt.Log.Warn().Int("sessions", burst.sessions).Int("ephemerals", burst.ephemerals).Str("clients", mostFrequent(burst.clients)).
		Str("client_servers", mostFrequent(burst.servers)).Msg("more sessions expired; 'zabkeeper history --since 10m' lists each")
}

func mostFrequent(counts map[string]int) string {
	names := slices.Sorted(maps.Keys(counts))
	slices.SortStableFunc(names, func(a, b string) int { return counts[b] - counts[a] })
	names = names[:min(len(names), burstExamples)]
	for i, name := range names {
		names[i] = fmt.Sprintf("%s (%d)", name, counts[name])
	}
	return strings.Join(names, ", ")
}

// expireLocally closes and logs a local session that has expired.
func (s *Service) expireLocally(session *localSession, now time.Duration) {
	expiry := tree.Expiry{Session: tree.Session{ID: session.id, TimeoutMs: int32(session.timeout.Milliseconds()), Owner: s.opt.Server},
		SilenceMs: (now - session.deadline + session.timeout).Milliseconds()}
	if session.conn != nil {
		expiry.Client = session.conn.Client()
		session.conn.closeGracefully()
	}
	s.Expired(&expiry)
}
