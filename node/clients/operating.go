package clients

import "github.com/zabkeeper/zabkeeper/tree"

// EndLocalSessions ends the local sessions that match, and returns their number.
func (s *Service) EndLocalSessions(matches func(session uint64, c tree.Client) bool) (ended int) {
	for _, session := range s.locals.List() {
		c := s.locals.Connection(session.ID)
		if c == nil || !matches(session.ID, c.Client()) {
			continue
		}
		s.locals.Remove(session.ID)
		c.closeGracefully()
		ended++
	}
	return ended
}

// ShedConnections closes this percentage of the connections and returns how many it closed. Clients continue their
// sessions on other servers.
func (s *Service) ShedConnections(percentage int) int {
	all := s.Connections()
	all = all[:(len(all)*percentage+99)/100]
	for _, c := range all {
		c.mu.Lock()
		c.closeLettingSidecarResume()
		c.mu.Unlock()
	}
	return len(all)
}
