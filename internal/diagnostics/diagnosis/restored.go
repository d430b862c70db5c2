package diagnosis

import "slices"

// AwaitsVoters reports whether the server belongs to a restored cluster that has a leader, but serves no clients yet.
func (s *Server) AwaitsVoters() bool {
	return slices.ContainsFunc(s.observations(), func(o Observation) bool { return o.Code == VotersMissing })
}

// besideServingCluster adapts the finding VotersMissing of a restored server if another cluster still serves clients.
// The restore was then probably a mistake, and that cluster has the only copies of the later writes.
func besideServingCluster(f Finding, restored *Server, servers []Server) Finding {
	if !slices.ContainsFunc(servers, func(s Server) bool { return s.servesAnotherCluster(restored) }) {
		return f
	}
	f.Evidence = "it has restored data, but other servers still serve clients from their own"
	f.Next = "Leave the servers that still serve clients alone. Stop each server that is named here, move its data aside, " +
		"and start it: it then copies theirs. If you do want to replace their tree, restore into their cluster with --replace."
	return f
}

// servesAnotherCluster reports whether s serves clients, and does not belong to the cluster of the restored server.
//
// A server has the role of a leader or follower only while it serves clients, so a restored server that leads while it
// waits does not count. Servers of the restored cluster can serve already if they were asked a moment later.
func (s *Server) servesAnotherCluster(restored *Server) bool {
	if s.Foreign || !s.Role.Leads() && !s.Role.Follows() {
		return false
	}
	return s.IsZooKeeper() || s.Self != nil && s.Self.Cluster != restored.Self.Cluster
}
