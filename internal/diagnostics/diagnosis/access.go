package diagnosis

import "fmt"

// accessRuleFindings names the servers whose access rules differ from the most common ones in their cluster. Each server applies
// its own rules to its own clients, so one that lacks them leaves the whole tree open.
func accessRuleFindings(servers []Server) (findings []Finding) {
	reference := serverWithCommonRules(servers)
	if reference == nil {
		return nil
	}
	for i := range servers {
		s := &servers[i]
		var evidence string
		switch own := s.accessRules(); {
		case own == reference.accessRules():
			continue
		case own != "":
			evidence = fmt.Sprintf("its access rules have the fingerprint %s, and those of server %d have %s", own, reference.ID, reference.accessRules())
		case s.IsZooKeeper():
			evidence = fmt.Sprintf("it runs %s, which cannot apply the access rules of server %d", s.Release(), reference.ID)
		case s.Self != nil:
			evidence = fmt.Sprintf("it has no access rules, but server %d has", reference.ID)
		default:
			continue // it has not answered, so its rules are unknown
		}
		f := Find(RulesDiffer, evidence)
		f.Server = s.ID
		f.Address = s.Address
		findings = append(findings, f)
	}
	return findings
}

// serverWithCommonRules returns the first of the servers with the most common rules, or nil if no server has any.
func serverWithCommonRules(servers []Server) (reference *Server) {
	count := map[string]int{}
	for i := range servers {
		count[servers[i].accessRules()]++
	}
	for i := range servers {
		s := &servers[i]
		if s.accessRules() != "" && (reference == nil || count[s.accessRules()] > count[reference.accessRules()]) {
			reference = s
		}
	}
	return reference
}

// accessRules returns the fingerprint of the server's rules, or "".
func (s *Server) accessRules() string {
	if s.Self == nil {
		return ""
	}
	return s.Self.Clients.Access
}
