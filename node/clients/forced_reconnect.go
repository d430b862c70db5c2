package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// A recipe that has got an error, or whose event was withheld, waits until its client reconnects.
// So the server closes such a connection once the cause is gone. Its session continues
// (design note "Refusals suit the client libraries").

// reconnectBelow makes a later sweep close the connection, once the part uses fewer than these bytes. mu is held.
func (c *Conn) reconnectBelow(part Part, bytes int64) {
	if !c.dialect.SurvivesReconnect() {
		return
	}
	c.reconnect[part] = bytes
	c.s.reconnects.Add(c.reconnect)
}

// reconnectRefusedClients closes the connections for which memory is free again. The caller holds no lock.
func (s *Service) reconnectRefusedClients() {
	highest := s.reconnects.Take()
	if highest == (usage.Reconnect{}) {
		return
	}
	parts := s.Memory()
	if !highest.IsDue(&parts) {
		s.reconnects.Add(highest)
		return
	}
	for _, c := range s.directory.All() {
		c.mu.Lock()
		switch {
		case c.stage >= flushing:
		case c.reconnect.IsDue(&parts):
			c.who.Refuse(clientlog.MemoryFreeAgain, clientlog.Details{})
			c.closeWhenSent()
		default:
			s.reconnects.Add(c.reconnect)
		}
		c.mu.Unlock()
	}
}

// applyReloadedPolicy visits all connections after users, passwords and access rules were reloaded, and closes those that earlier
// rules have refused. The caller holds no lock.
func (s *Service) applyReloadedPolicy() {
	current := s.opt.Auth.Policy()
	if current == s.policy {
		return
	}
	s.policy = current
	s.log.ForgetNotices()
	for _, c := range s.directory.All() {
		c.mu.Lock()
		if c.stage < flushing {
			c.who.ReportPassword()
			if c.who.RefusedByOtherRules(current.Rules) {
				c.who.Refuse(clientlog.RulesChanged, clientlog.Details{})
				c.closeWhenSent()
			}
		}
		c.mu.Unlock()
	}
}
