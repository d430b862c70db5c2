package diagnosis

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
)

// loginFindings names the servers that treat Kerberos principals differently from most others.
func loginFindings(servers []Server) (findings []Finding) {
	reference := serverWithCommonLogins(servers)
	for i := range servers {
		s := &servers[i]
		var evidence string
		switch mode := s.realms(); {
		case mode == nil:
			continue
		case *mode != *reference.realms():
			evidence = fmt.Sprintf("it %s, but server %d %s", mode, reference.ID, reference.realms())
		default:
			continue
		}
		f := Find(LoginsDiffer, evidence)
		f.Server = s.ID
		f.Address = s.Address
		findings = append(findings, f)
	}
	return findings
}

// serverWithCommonLogins returns a server with the most common mode, or nil if none has Kerberos.
func serverWithCommonLogins(servers []Server) (reference *Server) {
	count := map[realms.Mode]int{}
	for i := range servers {
		mode := servers[i].realms()
		if mode == nil {
			continue
		}
		count[*mode]++
		if reference == nil || count[*mode] > count[*reference.realms()] {
			reference = &servers[i]
		}
	}
	return reference
}

func (s *Server) realms() *realms.Mode {
	if s.Self == nil {
		return nil
	}
	return s.Self.Realms
}
