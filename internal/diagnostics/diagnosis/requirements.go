package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// requirementFindings names the servers that admit clients which another server refuses for lack of a login or of TLS.
// It names the more lenient servers even if they are the majority, because they are the ones that leave the tree open.
func requirementFindings(servers []Server) (findings []Finding) {
	// ZooKeeper servers, the zabkeeper servers that stand in for them during a migration, and the earliest releases do
	// not report what they require.
	known := slices.DeleteFunc(slices.Clone(servers), func(s Server) bool {
		return s.Self == nil || s.Self.Figures == nil || s.Foreign
	})
	for _, s := range known {
		if slices.ContainsFunc(s.observations(), func(o Observation) bool { return o.Code == NoService }) {
			continue // it admits nobody, perhaps for this very reason
		}
		for _, other := range known {
			missing := missingRequirements(s.Self.Clients, other.Self.Clients)
			if len(missing) == 0 {
				continue
			}
			evidence := fmt.Sprintf("unlike server %d, it admits clients without %s", other.ID, strings.Join(missing, ", or without "))
			f := Find(RequirementsDiffer, evidence)
			f.Server = s.ID
			f.Address = s.Address
			findings = append(findings, f)
			break
		}
	}
	return findings
}

// missingRequirements returns what the rules 'other' require of a client, and the rules 'own' do not.
func missingRequirements(own, other wire.ClientRules) (missing []string) {
	hasFurtherScheme := slices.ContainsFunc(own.Logins, func(scheme string) bool { return !slices.Contains(other.Logins, scheme) })
	if len(other.Logins) > 0 && (len(own.Logins) == 0 || hasFurtherScheme) {
		missing = append(missing, "a login by "+strings.Join(other.Logins, " or "))
	}
	if other.TLS && !own.TLS {
		missing = append(missing, "TLS")
	} else if other.Certificate && !own.Certificate {
		missing = append(missing, "a certificate")
	}
	return missing
}
