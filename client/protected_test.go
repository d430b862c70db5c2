package client_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// dialReal connects to a real server, because that of package clienttest checks no ACLs.
func dialReal(t *testing.T, o client.Options) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close(context.WithoutCancel(t.Context()))) })
	return c
}

func TestEnsurePathNeedsNoPermissionForAnExistingPath(t *testing.T) {
	servers := []string{embedded.Start(t)}
	admin := dialReal(t, client.Options{Servers: servers, Digest: &client.Digest{User: "admin", Password: "pw"}})
	require.NoError(t, admin.EnsurePath(t.Context(), "/app"))
	_, err := admin.Create(t.Context(), "/secret", nil, client.CreateOptions{ACL: client.CreatorACL()})
	require.NoError(t, err)
	_, err = admin.SetACL(t.Context(), "/", client.ReadACL(), client.AnyVersion)
	require.NoError(t, err)

	c := dialReal(t, client.Options{Servers: servers})
	for _, path := range []string{"/", "/app", "/secret", "/app/new/below"} {
		require.NoError(t, c.EnsurePath(t.Context(), path), path)
	}
	for _, path := range []string{"/other", "/other/below", "/secret/below"} {
		require.ErrorIs(t, c.EnsurePath(t.Context(), path), client.ErrNoAuth, path)
	}
	inChroot := dialReal(t, client.Options{Servers: servers, Chroot: "/app"})
	require.NoError(t, inChroot.EnsurePath(t.Context(), "/"))
}
