package auth

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/tree"
)

func TestSuperUsersAreRevokedByName(t *testing.T) {
	before := &policy.Policy{SuperDigest: "super:old", SuperSubjects: []string{"CN=admin"}, SASLSuperUsers: []string{"admin"}}
	newPassword := *before
	newPassword.SuperDigest = "super:new"
	for _, id := range []tree.Identity{{Scheme: "digest", ID: "super:old"}, {Scheme: "x509", ID: "CN=admin"}, {Scheme: "sasl", ID: "admin"}} {
		require.True(t, IsLoginRevokedOrRoleChanged(before, new(policy.Policy), new(Login), []tree.Identity{id, tree.Super}), id)
		require.False(t, IsLoginRevokedOrRoleChanged(before, &newPassword, new(Login), []tree.Identity{id, tree.Super}), id)
	}
	operator := []tree.Identity{{Scheme: "ip", ID: "127.0.0.1"}, tree.Super}
	require.False(t, IsLoginRevokedOrRoleChanged(before, new(policy.Policy), new(Login), operator))
}
