package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
)

// OtherValue says that a secret setting has another value than on the server with the number Than.
type OtherValue struct {
	Key  string
	Than uint32
}

// loginKeys are the settings with users, passwords and super users. The names of files do not matter, only what they define.
var loginKeys = []string{
	"backup_users", "sasl.old_passwords", "sasl.super_password", "sasl.super_users", "sasl.users", "super_digest", "x509.super_user",
}

// NoteOtherLogins sets OtherLogins of the servers from a comparison of all settings.
func NoteOtherLogins(servers []Server, rows []inforce.Row) {
	others := map[uint32][]OtherValue{}
	for _, row := range rows {
		// Another version may lack a key.
		values := slices.DeleteFunc(slices.Clone(row.Values), func(v inforce.Value) bool { return v.Text == inforce.Absent || len(v.Servers) == 0 })
		if len(values) < 2 || !slices.Contains(loginKeys, row.Key) {
			continue
		}
		slices.SortStableFunc(values, func(a, b inforce.Value) int { return len(b.Servers) - len(a.Servers) })
		for _, rarer := range values[1:] {
			for _, number := range rarer.Servers {
				others[number] = append(others[number], OtherValue{row.Key, values[0].Servers[0]})
			}
		}
	}
	for i := range servers {
		if s := &servers[i]; s.Self != nil {
			s.OtherLogins = others[s.Self.Number]
		}
	}
}

// settingFindings names the servers whose rules, limits or logins differ from the most common ones. A key that a server does not report is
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
		for _, other := range s.OtherLogins {
			differences = append(differences, fmt.Sprintf("another value of %s than server %d", other.Key, other.Than))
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
