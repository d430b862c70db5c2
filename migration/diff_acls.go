package migration

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
)

// describeACLs says how two ACLs differ. The text ends up in logs, so it has no digest: those are not salted, and some
// are a password that was written in place of its hash.
func describeACLs(a, b []client.ACL) string {
	a, b = withoutDigests(a), withoutDigests(b)
	if slices.Equal(a, b) {
		return fmt.Sprintf("different password hashes in the ACL %v", a)
	}
	return fmt.Sprintf("ACLs %v and %v", a, b)
}

func withoutDigests(acl []client.ACL) []client.ACL {
	acl = slices.Clone(acl)
	for i, entry := range acl {
		if entry.ID.Scheme == "digest" {
			user, _, _ := strings.Cut(entry.ID.ID, ":")
			acl[i].ID.ID = user + ":***"
		}
	}
	return acl
}
