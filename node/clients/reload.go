package clients

// applyReloadedPolicy visits all connections after users, passwords and access rules were reloaded. The caller holds no lock.
//
// New rules apply to requests at once. But a recipe that has got an error, or whose event was withheld, waits until its client
// reconnects. So the connections that earlier rules have refused must reconnect, as in forced_reconnect.go.
func (s *Service) applyReloadedPolicy() {
	current := s.opt.Auth.Policy()
	if current == s.policy {
		return
	}
	s.policy = current
	s.notices.forget()
	for _, c := range s.directory.all() {
		c.mu.Lock()
		if c.stage < draining {
			c.reportPassword()
			if refusedBy := c.access.refusedBy; refusedBy != nil && refusedBy != current.Rules {
				s.refused("a client was disconnected, so that it asks again for what the earlier access rules have refused",
					refusal{client: c.remote})
				c.closeWhenSent()
			}
		}
		c.mu.Unlock()
	}
}

// reportPassword logs a client that has logged in with another password than its user's current one. mu is held.
func (c *Conn) reportPassword() {
	outdated, accepted := c.s.opt.Auth.Policy().Passwords.Outdated(c.saslLogin.Conversation())
	if !outdated {
		return
	}
	message := "a client still uses an old password"
	if !accepted {
		message = "a client is connected with a password that is no longer valid, so it cannot log in again"
	}
	c.s.notices.add(notice{message: message, who: c.who()}, firstRequest{client: c.remote})
}
