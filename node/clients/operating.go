package clients

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Operator logs in a client without a session, unless scheme is empty, and returns an error unless it may manage the
// cluster. It logs a refusal, unless probing is set, which means that the client only wants to know whether it may.
func (c *Conn) Operator(scheme string, credentials []byte, probing bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if scheme != "" {
		ids, err := c.s.opt.Auth.Identify(scheme, credentials, &c.from)
		if err == nil {
			err = c.addIdentities(ids)
		}
		if err != nil {
			c.authFailed(scheme, err)
			return fmt.Errorf("the login with the scheme %.20q failed", scheme)
		}
	}
	refusal := c.s.gate().Admit(auth.Manage, &c.from, c.idList)
	if refusal == nil {
		c.deadline.Store(0) // the command has its own limits
		return nil
	}
	if !probing {
		_ = c.s.logRefusal(refusal, c.remote)
	}
	return refusal
}

// Sync asks the leader what is committed. The returned function reports whether this server has applied all of it.
func (s *Service) Sync() (reached func() bool) {
	round := s.loop.ReadIndex()
	s.loop.Wake(false)
	return func() bool { return s.reachedRound.Load() >= round }
}

// EndLocalSessions ends the local sessions that match, and returns how many they were.
func (s *Service) EndLocalSessions(matches func(session uint64, c tree.Client) bool) (ended int) {
	for _, session := range s.locals.list() {
		c := s.locals.connection(session.ID)
		if c == nil || !matches(session.ID, c.Client()) {
			continue
		}
		s.locals.remove(session.ID)
		c.closeGracefully()
		ended++
	}
	return ended
}

// Shed closes this percentage of the connections and returns how many it closed. Clients continue their
// sessions on other servers.
func (s *Service) Shed(percentage int) int {
	all := s.Connections()
	all = all[:(len(all)*percentage+99)/100]
	for _, c := range all {
		c.closeGracefully()
	}
	return len(all)
}
