package certificates

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// dryRunWait is how long handshakes wait for the dry run of a renewed certificate. If slow DNS makes the dry run take
// longer, they use the earlier certificate in the meantime.
const dryRunWait = 250 * time.Millisecond

// namesEvery is how often a rejected certificate is tested again if only its host names were wrong. The server's host
// name and the DNS records can change while the files stay the same.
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

// startDryRun decides in the background whether to use a renewed certificate. mu is held.
func (m *Manager) startDryRun(renewed keyPair) {
	current, next := m.copyWith(m.keyPair), m.copyWith(renewed)
	until := nextDate(slices.Concat(parseChain(m.own), parseChain(renewed.own), parseChain(renewed.dialing), m.trusted))
	dryRun, done := context.WithTimeout(context.Background(), dryRunWait)
	m.dryRun = dryRun
	go func() {
		defer done()
		m.reloadOtherRole()
		err := whyWorse(next, current, m.options.DialledAs())
		if check := m.options.CheckRenewal; err == nil && check != nil && m.options.onlyRole != x509.ExtKeyUsageServerAuth {
			err = check(current.dialing.Leaf, renewed.dialing.Leaf)
		}
		if err != nil && next.Rehearse(context.Background(), "") == nil {
			until = time.Now().Add(namesEvery)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		if m.dryRun != dryRun { // the files have changed again
			return
		}
		isRepeated := err != nil && m.rejection != nil
		m.dryRun, m.rejection = nil, nil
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

// whyWorse returns an error only if the renewed certificate fails its dry run while the current one passes. If both
// fail, the failure says nothing against the renewal, because a server can work although it fails the dry run, for
// example if it trusts only the other servers' certificates.
func whyWorse(next, current *Manager, hosts []string) error {
	if next.dryRunAsAny(hosts) == nil || current.dryRunAsAny(hosts) != nil {
		return nil
	}
	// Test the renewed certificate again. Its first dry run may have failed only because of a slow DNS lookup, which
	// had finished by the time the current certificate was tested.
	return next.dryRunAsAny(hosts)
}

// dryRunAsAny returns nil if the dry run passes for one of the hosts, or else the last error.
func (m *Manager) dryRunAsAny(hosts []string) (err error) {
	for _, host := range hosts {
		if err = m.Rehearse(context.Background(), host); err == nil {
			break
		}
	}
	return err
}

// copyWith returns a copy of the Manager with another certificate, for a dry run. The copy does not reload the files.
// mu is held.
func (m *Manager) copyWith(keys keyPair) *Manager {
	c := &Manager{options: m.options, roots: m.roots, dialer: m.dialer, acceptor: m.acceptor, lastCheck: time.Now().Add(time.Hour)}
	c.use(keys)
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
