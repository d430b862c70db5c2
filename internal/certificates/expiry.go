package certificates

import (
	"crypto/x509"
	"fmt"
	"time"
)

// renewalWindowMax is how long before its expiry a certificate is due for renewal. Short-lived certificates are renewed
// automatically, so for them the window is a quarter of their lifetime.
const renewalWindowMax = 30 * 24 * time.Hour

// Expiry says until when a program can use its certificate.
type Expiry struct {
	File string
	At   time.Time // when the certificate or an authority above it expires, whichever is first
	Due  bool      // it is time to renew it
}

// String says what to do.
func (e Expiry) String() string {
	verb := "expires"
	if time.Now().After(e.At) {
		verb = "expired"
	}
	return fmt.Sprintf("the certificate %s %s on %s; replace the file, for example with 'zabkeeper cert'", e.File, verb,
		e.At.UTC().Format(time.DateOnly))
}

// Expiry returns until when the program's own certificate is valid. It returns false if there is none, or if it comes from
// a secret.
func (m *Manager) Expiry() (Expiry, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refresh()
	if m.own == nil || m.sharedHost != "" {
		return Expiry{}, false
	}
	earliest := m.own.Leaf
	for _, der := range m.own.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil && c.NotAfter.Before(earliest.NotAfter) {
			earliest = c
		}
	}
	for _, c := range m.trusted {
		if m.own.Leaf.CheckSignatureFrom(c) == nil && c.NotAfter.Before(earliest.NotAfter) {
			earliest = c
		}
	}
	renewalWindow := min(renewalWindowMax, earliest.NotAfter.Sub(earliest.NotBefore)/4)
	return Expiry{File: m.options.Certificate, At: earliest.NotAfter, Due: time.Until(earliest.NotAfter) < renewalWindow}, true
}
