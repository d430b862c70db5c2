package certificates

// NewForRoles returns a Manager that accepts connections with the files of one Options, and dials with those of another.
func NewForRoles(accepting, dialing Options) (*Manager, error) {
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
