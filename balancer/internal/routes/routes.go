// Package routes decides which server of a cluster a client connects to.
//
// A session stays on its server while that server takes clients. New clients go to the
// server with the fewest connections. The package uses neither clock nor sockets: the
// balancer, or a test, reports every event to it.
package routes

// Server is the state of a server that matters for the choice.
type Server struct {
	ID          uint32
	Serving     bool // it reports that it serves clients
	Drained     bool // an operator is moving its clients away
	Connections int
}

func (s *Server) takesClients() bool { return s.Serving && !s.Drained }

const (
	// sessionsMax limits how many sessions are remembered. A client whose session did not fit is routed like a new
	// client, so it may get a different server when it reconnects.
	sessionsMax = 1 << 17
	// sweepEveryMs is how often expired sessions are removed.
	sweepEveryMs = 5000
)

// Sessions remembers the server that last accepted each session.
type Sessions struct {
	byID        map[int64]*session
	lastSweepMs int64
}

type session struct {
	server         uint32
	connections    int
	timeoutMs      int64
	disconnectedMs int64 // when its last connection ended
}

// Choose returns the index of the server for a new connection of the session with the given ID, or -1 if no server
// takes clients. It prefers the session's server, then the one with the fewest connections, then the first in the list.
// A new client has the session ID 0.
func (s *Sessions) Choose(id int64, servers []Server) int {
	entry, best := s.byID[id], -1
	for i := range servers {
		server := &servers[i]
		if !server.takesClients() {
			continue
		}
		if entry != nil && server.ID == entry.server {
			return i
		}
		if best < 0 || server.Connections < servers[best].Connections {
			best = i
		}
	}
	return best
}

// Opened records that a server accepted a connection of a session.
func (s *Sessions) Opened(id int64, server uint32, timeoutMs, nowMs int64) {
	s.sweep(nowMs)
	entry := s.byID[id]
	if entry == nil {
		if len(s.byID) >= sessionsMax {
			return
		}
		if s.byID == nil {
			s.byID = map[int64]*session{}
		}
		entry = &session{}
		s.byID[id] = entry
	}
	entry.server, entry.timeoutMs = server, timeoutMs
	entry.connections++
}

// Closed records the end of a connection that was reported with Opened.
func (s *Sessions) Closed(id, nowMs int64) {
	if entry := s.byID[id]; entry != nil && entry.connections > 0 {
		entry.connections--
		entry.disconnectedMs = nowMs
	}
}

// Count returns the number of sessions remembered.
func (s *Sessions) Count() int { return len(s.byID) }

func (s *Sessions) sweep(nowMs int64) {
	if nowMs-s.lastSweepMs < sweepEveryMs {
		return
	}
	s.lastSweepMs = nowMs
	for id, entry := range s.byID {
		if entry.connections == 0 && nowMs-entry.disconnectedMs > entry.timeoutMs {
			delete(s.byID, id)
		}
	}
}
