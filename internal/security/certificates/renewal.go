package certificates

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// rehearsalWait is how long handshakes wait for the rehearsal of a renewal. If a name server makes
// it take longer, they use the earlier certificate in the meantime.
const rehearsalWait = 250 * time.Millisecond

// namesEvery is how often a renewal is reconsidered if only its names are wrong. The server's host
// and the answers of name servers can change while the files stay the same.
const namesEvery = 10 * time.Second

// rejection says why a renewed certificate is not in use.
type rejection struct {
	why error
	// until is when the outcome may change: after namesEvery, or when one of the certificates involved
	// becomes valid or expires. For example, the clock of the renewal's issuer may be ahead.
	until time.Time
}

func (r *rejection) isOutdated() bool { return r != nil && time.Now().After(r.until) }

func sameChain(a, b *tls.Certificate) bool {
	return slices.EqualFunc(a.Certificate, b.Certificate, bytes.Equal)
}

// startRehearsal decides in the background whether to use a renewed certificate. mu is held.
func (m *Manager) startRehearsal(renewed *tls.Certificate) {
	current, next := m.copyWith(m.own), m.copyWith(renewed)
	until := nextDate(slices.Concat(parseChain(m.own), parseChain(renewed), m.trusted))
	rehearsal, done := context.WithTimeout(context.Background(), rehearsalWait)
	m.rehearsal = rehearsal
	go func() {
		defer done()
		err := whyWorse(next, current, m.options.DialledAs())
		if err != nil && next.Rehearse(context.Background(), "") == nil {
			until = time.Now().Add(namesEvery)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.rehearsal != rehearsal { // the files have changed again
			return
		}
		isRepeated := err != nil && m.rejection != nil
		m.rehearsal, m.rejection = nil, nil
		if err == nil {
			m.use(renewed)
		} else {
			m.rejection = &rejection{why: err, until: until}
		}
		if m.options.Changed != nil && !isRepeated {
			m.options.Changed(err)
		}
	}()
}

// whyWorse returns why next fails its rehearsal, but nil if current fails too. A server may well
// work without passing, for example if it trusts only the others.
func whyWorse(next, current *Manager, hosts []string) error {
	if next.rehearseAsAny(hosts) == nil || current.rehearseAsAny(hosts) != nil {
		return nil
	}
	return next.rehearseAsAny(hosts) // a slow lookup may have ended just in time for current
}

// rehearseAsAny returns nil if the rehearsal passes for one of the hosts, or else the last error.
func (m *Manager) rehearseAsAny(hosts []string) (err error) {
	for _, host := range hosts {
		if err = m.Rehearse(context.Background(), host); err == nil {
			break
		}
	}
	return err
}

// copyWith returns a Manager with another certificate, which reads no files while it rehearses. mu is held.
func (m *Manager) copyWith(own *tls.Certificate) *Manager {
	c := &Manager{options: m.options, roots: m.roots, lastCheck: time.Now().Add(time.Hour)}
	c.use(own)
	return c
}

// nextDate returns the next moment at which the validity of one of the certificates begins or ends.
func nextDate(all []*x509.Certificate) (next time.Time) {
	now := time.Now()
	for _, c := range all {
		for _, date := range []time.Time{c.NotBefore, c.NotAfter} {
			if date.After(now) && (next.IsZero() || date.Before(next)) {
				next = date
			}
		}
	}
	return next
}

// whyRejected returns Expiry.Rejected. mu is held.
func (m *Manager) whyRejected() string {
	switch {
	case !m.options.RehearseRenewals:
		return ""
	case m.rejection != nil:
		return m.rejection.why.Error()
	}
	return m.failure
}
