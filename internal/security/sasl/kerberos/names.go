package kerberos

import (
	"fmt"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
)

// names are the names of one client.
type names struct {
	principal string
	identity  string
	alias     string // a second name whose rights it has; see Options.KeepUnmapped
}

// namesOf returns the names of a client with a valid ticket. Only the server's KDC can issue such a ticket, which
// proves that the KDC trusts the client's realm.
func (m *Mechanism) namesOf(components []string, realm string) (names, error) {
	n := names{principal: strings.Join(components, "/") + "@" + realm}
	if len(components) == 0 || len(components) > 2 || components[0] == "" ||
		strings.ContainsAny(strings.Join(components, "")+realm, "/@") {
		return names{}, fmt.Errorf("%w: principal %q is neither NAME@REALM nor NAME/HOST@REALM", sasl.ErrRefused, n.principal)
	}
	unmapped := m.qualify(components[0], components, realm)
	short, mapped := m.opt.Rules.ShortName(components, realm, m.realm)
	switch {
	case len(m.opt.Rules) == 0 && realm != m.realm:
		return names{}, fmt.Errorf("%w: the client's realm is %q, not %q; other realms need valid rules in auth_to_local",
			sasl.ErrRefused, realm, m.realm)
	case len(m.opt.Rules) == 0:
		n.identity = unmapped
	case !mapped:
		n.identity = n.principal // never shortened, so that it cannot pass for a user of another realm
	case short == "":
		return names{}, fmt.Errorf("%w: auth_to_local maps %q to an empty name", sasl.ErrRefused, n.principal)
	default:
		n.identity = m.qualify(short, components, realm)
	}
	if m.opt.KeepUnmapped && realm == m.realm && unmapped != n.identity {
		n.alias = unmapped
	}
	return n, nil
}

// qualify appends a principal's host and realm to a short name, unless the options remove them.
func (m *Mechanism) qualify(name string, components []string, realm string) string {
	if len(components) == 2 && !m.opt.RemoveHost {
		name += "/" + components[1]
	}
	if !m.opt.RemoveRealm {
		name += "@" + realm
	}
	return name
}
