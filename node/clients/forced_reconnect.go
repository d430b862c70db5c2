package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// If a client library's recipe, such as a lock or a cache, gets an error or misses an event, it does not try again
// until its client reconnects. So after the server has refused a request or withheld an event, it closes the connection
// as soon as the cause is gone. The session continues (design note "Refusals suit the client libraries").

// disconnectWhenUsageBelow arranges for SweepTimeouts to close the connection once the given part uses fewer than this many bytes. mu is
// held.
func (c *Conn) disconnectWhenUsageBelow(part usage.Part, bytes int64) {
	if !c.dialect.SurvivesReconnect() {
		return
	}
	c.reconnect[part] = bytes
	c.s.reconnects.Add(c.reconnect)
}

// disconnectWhenTreeHasSpace arranges for SweepTimeouts to close the connection once a full tree of this size has shrunk, or the limit of
// the disks has risen. mu is held.
func (c *Conn) disconnectWhenTreeHasSpace(treeBytes int64) {
	c.disconnectWhenUsageBelow(usage.Tree, usage.TreeLowWaterBytes(treeBytes, c.s.opt.TreeBytesMax))
	if disks := c.s.state.DiskLimit(); disks.IsLikelyCauseOfRefusal(treeBytes, c.s.opt.TreeBytesMax) {
		c.disconnectWhenUsageBelow(usage.Disks, usage.TreeLowWaterBytes(disks.UsedFraction(treeBytes), diskspace.Full))
	}
}

// disconnectRefusedClientsToRetry closes the connections of clients that were refused something at a limit, if enough
// space is free again. The caller holds no lock.
func (s *Service) disconnectRefusedClientsToRetry() {
	highest := s.reconnects.Take()
	if highest == (usage.ReconnectThreshold{}) {
		return
	}
	parts := s.MemoryUsage()
	diskFill := s.state.DiskLimit().UsedFraction(parts[usage.Tree].Bytes)
	if !highest.IsDue(&parts, diskFill) {
		s.reconnects.Add(highest)
		return
	}
	for _, c := range s.conns.All() {
		c.mu.Lock()
		switch {
		case c.stage >= flushing:
		case c.reconnect.IsDue(&parts, diskFill):
			c.client.LogRefusal(clientlog.MemoryFreeAgain, clientlog.Details{})
			c.closeWhenSent()
		default:
			s.reconnects.Add(c.reconnect)
		}
		c.mu.Unlock()
	}
}

// SuperSubjects returns the subjects of the super users' certificates that are in force. The caller must not change them.
func (s *Service) SuperSubjects() []string { return s.opt.Auth.Policy().SuperSubjects }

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
	s.log.ResetNoticeRateLimits()
	for _, c := range s.conns.All() {
		c.mu.Lock()
		switch {
		case c.stage >= flushing:
		case c.client.IsLoginRevoked(before, current):
			c.client.LogRefusal(clientlog.LoginRevoked, clientlog.Details{})
			c.closeWhenSent()
		default:
			c.client.LogOutdatedPassword()
			if c.client.RefusedByOutdatedRules(current.Rules) {
				c.client.LogRefusal(clientlog.RulesChanged, clientlog.Details{})
				c.closeWhenSent()
			}
		}
		c.mu.Unlock()
	}
}
