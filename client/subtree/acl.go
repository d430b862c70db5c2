package subtree

import (
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
)

// hiddenDigest ends the ID of a digest entry whose hash the server does not show.
const hiddenDigest = ":x"

func isOpen(acl []client.ACL) bool { return len(acl) == 1 && acl[0] == client.OpenACL()[0] }

// namesCreator reports whether an ACL has the scheme "auth", which servers replace by the logins of the client that
// sends it.
func namesCreator(acl []client.ACL) bool {
	return slices.ContainsFunc(acl, func(entry client.ACL) bool { return entry.ID.Scheme == "auth" })
}

// everyonesPerms returns what an ACL allows without a login, and from any address.
func everyonesPerms(acl []client.ACL) (perms client.Perms) {
	for _, entry := range acl {
		anyAddress := entry.ID.Scheme == "ip" && strings.HasSuffix(entry.ID.ID, "/0")
		if entry.ID.Scheme == "world" || anyAddress {
			perms |= entry.Perms
		}
	}
	return perms
}

// everyoneCanRead reports whether any client can read a znode with this ACL. ADMIN counts too, because a client can use
// it to give itself READ.
func everyoneCanRead(acl []client.ACL) bool {
	return everyonesPerms(acl)&(client.PermRead|client.PermAdmin) != 0
}

// hidesDigests reports whether the server has replaced the hashes in an ACL by x. A stored hash could also be x, so it
// checks two more signs: servers hide either all digests or none, and hide none if everyone has ADMIN.
func hidesDigests(acl []client.ACL) (hidden bool) {
	for _, entry := range acl {
		if entry.ID.Scheme != "digest" {
			continue
		}
		if !strings.HasSuffix(entry.ID.ID, hiddenDigest) {
			return false
		}
		hidden = true
	}
	return hidden && everyonesPerms(acl)&client.PermAdmin == 0
}

// sameACL compares the entries of two ACLs in any order. If the hashes are hidden in either ACL, digest entries are
// compared by their users and permissions, without the hashes.
func sameACL(a, b []client.ACL) bool {
	if slices.Equal(a, b) {
		return true
	}
	onlyUsers := hidesDigests(a) || hidesDigests(b)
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

// adminLogin describes a login to which servers show the digests of an ACL.
func adminLogin(acl []client.ACL) string {
	for _, entry := range acl {
		if entry.Perms&client.PermAdmin == 0 {
			continue
		}
		switch user := strings.TrimSuffix(entry.ID.ID, hiddenDigest); entry.ID.Scheme {
		case "digest", "sasl":
			return entry.ID.Scheme + ":" + user + ":PASSWORD"
		default:
			return entry.ID.Scheme + ":" + entry.ID.ID
		}
	}
	return "the super user"
}
