package certificates

import (
	"cmp"
	"crypto/x509"
	"time"
)

// NewForRoles returns a Manager that accepts connections with the files of one Options, and dials with those of another.
func NewForRoles(accepting, dialing Options) (*Manager, error) {
	accepting.otherTrusted, dialing.otherTrusted = dialing.Trusted, accepting.Trusted
	accepting.onlyRole, dialing.onlyRole = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	acceptor, err := New(accepting)
	if err != nil {
		return nil, err
	}
	dialer, err := New(dialing)
	if err != nil {
		return nil, err
	}
	acceptor.dialer, dialer.acceptor = dialer, acceptor
	return acceptor, nil
}

// Roles returns the Manager of each role, or only m if it has both. Each has its own certificate and Expiry.
func (m *Manager) Roles() []*Manager {
	if m.dialer == nil {
		return []*Manager{m}
	}
	return []*Manager{m, m.dialer}
}

// reloadOtherRole makes the other role read its changed files at once, because a dry run depends on them. The caller must not hold mu.
func (m *Manager) reloadOtherRole() {
	other := cmp.Or(m.dialer, m.acceptor)
	if other == nil {
		return
	}
	other.mu.Lock()
	defer other.mu.Unlock()
	if other.options.fileVersions(other.fileVersions) != other.fileVersions {
		other.lastCheck = time.Time{}
		other.reload()
	}
}
