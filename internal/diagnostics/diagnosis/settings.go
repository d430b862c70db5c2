package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// settingFindings names the servers whose rules or limits differ from the most common ones. A key that a server does not report is
// not compared, because another version may lack it.
func settingFindings(servers []Server) (findings []Finding) {
	known := slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.Self == nil || s.Foreign })
	for _, s := range known {
		var differences []string
		for _, key := range slices.Sorted(maps.Keys(s.Self.Settings)) {
			own, reference := s.Self.Settings[key], serverWithCommonValue(known, key)
			if common := reference.Self.Settings[key]; own != common {
				differences = append(differences, fmt.Sprintf("%s = %s (server %d: %s)", key, own, reference.ID, common))
			}
		}
		if len(differences) > 0 {
			f := Find(SettingsDiffer, "it has "+strings.Join(differences, ", "))
			f.Server = s.ID
			f.Address = s.Address
			findings = append(findings, f)
		}
	}
	return findings
}

// serverWithCommonValue returns the first of the servers with the most common value of a key, which one of them must have.
func serverWithCommonValue(servers []Server, key string) Server {
	count := map[string]int{}
	for _, s := range servers {
		if value, has := s.Self.Settings[key]; has {
			count[value]++
		}
	}
	return slices.MaxFunc(servers, func(a, b Server) int { return count[a.Self.Settings[key]] - count[b.Self.Settings[key]] })
}
