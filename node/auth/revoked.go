package auth

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/tree"
)

// IsLoginRevokedOrRoleChanged reports whether a change of the policy has removed a client's user, has ended its role as a super
// user, or has begun or ended its role as a user for backups. A changed password revokes nothing, because the user's programs need
// time to get the new one.
func IsLoginRevokedOrRoleChanged(before, now *policy.Policy, login *Login, ids []tree.Identity) bool {
	if login.userWasRemovedFrom(now) || IsBackupOnlyUser(before, ids) != IsBackupOnlyUser(now, ids) {
		return true
	}
	isDemoted := func(id tree.Identity) bool { return hasSuperUserName(before, id) && !hasSuperUserName(now, id) }
	return IsSuperUser(ids) && slices.ContainsFunc(ids, isDemoted)
}

func (l *Login) userWasRemovedFrom(p *policy.Policy) bool {
	return l.ofPolicy && p.Passwords.IsUnknownUser(l.conversation)
}

// hasSuperUserName reports whether an identity has the name of a super user, whatever its password.
func hasSuperUserName(p *policy.Policy, id tree.Identity) bool {
	switch id.Scheme {
	case "sasl", tree.SchemeAnyUser:
		return slices.Contains(p.SASLSuperUsers, id.ID)
	case "x509":
		return slices.Contains(p.SuperSubjects, id.ID)
	case "digest":
		return p.SuperDigest != "" && digestUser(id.ID) == digestUser(p.SuperDigest)
	}
	return false
}
