package subtree

import (
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/defaultacl"
)

func isOpen(acl []client.ACL) bool { return len(acl) == 1 && acl[0] == client.OpenACL()[0] }

func formatACL(acl []client.ACL) (entries []string) {
	for _, entry := range acl {
		entries = append(entries, entry.String())
	}
	return entries
}

// namesCreator reports whether an ACL has the scheme "auth", which servers replace by the logins of the client that
// sends it.
func namesCreator(acl []client.ACL) bool {
	return slices.ContainsFunc(acl, func(entry client.ACL) bool { return entry.ID.Scheme == "auth" })
}

// everyoneCanRead reports whether any client can read a znode with this ACL. ADMIN counts too, because a client can use
// it to give itself READ.
func everyoneCanRead(acl []client.ACL) bool {
	return defaultacl.EveryonesPerms(acl)&(client.PermRead|client.PermAdmin) != 0
}

// sameACL compares the entries of two ACLs in any order. If the hashes are hidden in either ACL, digest entries are
// compared by their users and permissions, without the hashes.
func sameACL(a, b []client.ACL) bool {
	if slices.Equal(a, b) {
		return true
	}
	onlyUsers := defaultacl.HidesDigests(a) || defaultacl.HidesDigests(b)
	texts := func(acl []client.ACL) (all []string) {
		for _, entry := range acl {
			if onlyUsers && entry.ID.Scheme == "digest" {
				entry.ID.ID, _, _ = strings.Cut(entry.ID.ID, ":")
			}
			all = append(all, entry.String())
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	return slices.Equal(texts(a), texts(b))
}

// fulfills reports whether a znode's ACL is the one that a line asks for. Servers store the creator's logins in place of
// an entry with the scheme auth, so such an entry stands for any logins with its permissions.
func fulfills(stored, wanted []client.ACL) bool {
	var expected []client.ACL
	for _, entry := range wanted {
		if entry.ID.Scheme != "auth" {
			expected = append(expected, entry)
			continue
		}
		before := len(expected)
		for _, login := range stored {
			if login.Perms == entry.Perms && login.ID.Scheme != "world" && login.ID.Scheme != "ip" {
				expected = append(expected, login)
			}
		}
		if len(expected) == before {
			return false
		}
	}
	return sameACL(stored, expected)
}

// adminLogin describes a login to which servers show the digests of an ACL.
func adminLogin(acl []client.ACL) string {
	for _, entry := range acl {
		if entry.Perms&client.PermAdmin == 0 {
			continue
		}
		switch user := strings.TrimSuffix(entry.ID.ID, defaultacl.HiddenDigest); entry.ID.Scheme {
		case "digest", "sasl":
			return entry.ID.Scheme + ":" + user + ":PASSWORD"
		default:
			return entry.ID.Scheme + ":" + entry.ID.ID
		}
	}
	return "the super user"
}
