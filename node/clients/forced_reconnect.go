package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// If a client library's recipe, such as a lock or a cache, gets an error or misses an event, it does not try again
// until its client reconnects. So after the server has refused a request or withheld an event, it closes the connection
// as soon as the cause is gone. The session continues (design note "Refusals suit the client libraries").

// reconnectBelow arranges for Sweep to close the connection once the given part uses fewer than this many bytes. mu is
// held.
func (c *Conn) reconnectBelow(part usage.Part, bytes int64) {
	if !c.dialect.SurvivesReconnect() {
		return
	}
	c.reconnect[part] = bytes
	c.s.reconnects.Add(c.reconnect)
}

// reconnectWhenTreeHasSpace arranges for Sweep to close the connection once a full tree of this size has shrunk, or the limit of
// the disks has risen. mu is held.
func (c *Conn) reconnectWhenTreeHasSpace(treeBytes int64) {
	c.reconnectBelow(usage.Tree, usage.TreeResumeBytes(treeBytes, c.s.opt.TreeBytesMax))
	if disks := c.s.state.DiskLimit(); disks.Explains(treeBytes, c.s.opt.TreeBytesMax) {
		c.reconnectBelow(usage.Disks, usage.TreeResumeBytes(disks.Fill(treeBytes), diskspace.Full))
	}
}

// reconnectRefusedClients closes the connections of clients that were refused something at a limit, if enough
// space is free again. The caller holds no lock.
func (s *Service) reconnectRefusedClients() {
	highest := s.reconnects.Take()
	if highest == (usage.Reconnect{}) {
		return
	}
	parts := s.Memory()
	diskFill := s.state.DiskLimit().Fill(parts[usage.Tree].Bytes)
	if !highest.IsDue(&parts, diskFill) {
		s.reconnects.Add(highest)
		return
	}
	for _, c := range s.conns.All() {
		c.mu.Lock()
		switch {
		case c.stage >= flushing:
		case c.reconnect.IsDue(&parts, diskFill):
			c.client.Refuse(clientlog.MemoryFreeAgain, clientlog.Details{})
			c.closeWhenSent()
		default:
			s.reconnects.Add(c.reconnect)
		}
		c.mu.Unlock()
	}
}

// applyReloadedPolicy acts on a reload of the users, passwords and access rules, if there was one. It logs the clients
// with outdated passwords, and disconnects removed users, and the clients that were refused something by earlier
// rules. The caller holds no lock.
func (s *Service) applyReloadedPolicy() {
	current := s.opt.Auth.Policy()
	if current == s.policy {
		return
	}
	before := s.policy
	s.policy = current
	s.log.ForgetNotices()
	for _, c := range s.conns.All() {
		c.mu.Lock()
		switch {
		case c.stage >= flushing:
		case c.client.Revoked(before, current):
			c.client.Refuse(clientlog.LoginRevoked, clientlog.Details{})
			c.closeWhenSent()
		default:
			c.client.ReportPassword()
			if c.client.RefusedByOtherRules(current.Rules) {
				c.client.Refuse(clientlog.RulesChanged, clientlog.Details{})
				c.closeWhenSent()
			}
		}
		c.mu.Unlock()
	}
}
