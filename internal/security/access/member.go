package access

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
)

// Identity is one name of a client, as in an ACL.
type Identity struct{ Scheme, ID string }

// Public returns the identity as scheme:id, without the hash of a password.
func (id Identity) Public() string {
	if id.Scheme == "digest" {
		id.ID, _, _ = strings.Cut(id.ID, ":")
	}
	return id.Scheme + ":" + id.ID
}

// Member is an entry in one of a rule's lists.
type Member struct {
	Identity
	network netip.Prefix // for the scheme ip
}

// ParseMember reads scheme:id. Its errors do not quote the text, which may contain a password.
func ParseMember(text string) (Member, error) {
	scheme, id, _ := strings.Cut(text, ":")
	m := Member{Identity: Identity{scheme, id}}
	switch scheme {
	case "world":
		if id != "anyone" {
			return m, errors.New("the only ID of the scheme world is anyone")
		}
	case "ip":
		if m.network = parseNetwork(id); !m.network.IsValid() {
			return m, errors.New("not an address, or a network like 10.0.3.0/24")
		}
	case "digest":
		if user, hash, _ := strings.Cut(id, ":"); user == "" || hash == "" {
			return m, errors.New("a digest identity needs a user and the hash of the password")
		}
	case "sasl":
		if id == "" || id == "*" {
			return m, errors.New("the user's name is missing")
		}
	case "x509":
		if !strings.Contains(id, "=") {
			return m, errors.New("not the subject of a certificate")
		}
	default:
		return m, errors.New("the scheme is not one of sasl, x509, digest, ip and world")
	}
	return m, nil
}

// parseNetwork returns the zero value if the text is neither an address nor a network.
func parseNetwork(text string) netip.Prefix {
	if address, err := netip.ParseAddr(text); err == nil && address.Zone() == "" {
		address = address.Unmap()
		return netip.PrefixFrom(address, address.BitLen())
	}
	network, _ := netip.ParsePrefix(text)
	return network
}

// client holds the identities of the client that a Guard checks.
type client struct {
	names     []Identity
	addresses []netip.Addr
}

// isAmong reports whether the client matches one of the members.
func (c *client) isAmong(members []Member) bool {
	for i := range members {
		if c.is(&members[i]) {
			return true
		}
	}
	return false
}

func (c *client) is(m *Member) bool {
	switch m.Scheme {
	case "world":
		return true
	case "ip":
		return slices.ContainsFunc(c.addresses, m.network.Contains)
	}
	for _, name := range c.names {
		// As in ACLs, the SASL user super stands for every SASL user.
		if name == m.Identity || m.Scheme == "sasl" && name == (Identity{"sasl", "super"}) {
			return true
		}
	}
	return false
}
