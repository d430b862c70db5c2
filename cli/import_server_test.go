package cli

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestImportFromARunningServer(t *testing.T) {
	from, to := embedded.Start(t), embedded.Start(t)
	expect := func(status int, want string, args ...string) {
		t.Helper()
		got, stdout, stderr := run("", args...)
		require.Contains(t, stdout+stderr, want, args)
		require.Equal(t, status, got, "%s: %s", args, stderr)
	}
	dial := func(address string) *client.Client {
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{address}, Operator: true})
		require.NoError(t, err)
		t.Cleanup(func() { c.Close(context.Background()) })
		return c
	}
	const login = "digest:bob:secret"
	status, _, stderr := run(`create /ids a
set /ids b
create -s /ids/n-
delete /ids/n-0000000000
create -c /container
create /masked a auth::cdrwa,world:anyone:r
`, "cli", from, "--auth", login)
	require.Zero(t, status, stderr)

	expect(2, "copies the whole tree", "import", from+"/ids", to)
	expect(2, "the same server", "import", to, to)
	expect(2, "--replace does not apply", "import", from, to, "--replace")
	expect(1, "not empty", "import", to, from)
	expect(1, "the ACL of /masked shows bob:x", "import", from, to, "--dry-run")
	expect(1, "the ACL of /masked shows bob:x", "import", from, to, "--dry-run", "--auth", login) // the new cluster's login
	expect(0, "ready: import will copy 6 nodes", "import", from, to, "--dry-run", "--source-auth", login)
	expect(1, "does not exist", "get", "/ids", "--server", to)

	expect(0, "", "cli", "--auth", login, from, "setAcl", "/masked", "auth::cdrwa")
	expect(1, "/masked is hidden from this login", "import", from, to)
	half, err := dial(to).Mirror(t.Context(), &wire.MirrorRequest{Step: wire.MirrorStatus})
	require.NoError(t, err)
	require.Equal(t, wire.MirrorCopying, half.Phase, "clients must not see half a tree")

	owner := dial(from)
	_, err = owner.Create(t.Context(), "/ids/lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	expect(0, "left out 1 ephemeral node", "import", from, to, "--dry-run", "--source-auth", login)
	require.NoError(t, owner.Close(t.Context()))

	expect(0, "now serves clients", "import", from, to, "--source-auth", "digest:al:other", "--source-auth", login)
	expect(0, "no differences", "diff", "--numbers", from, to, "--auth", login)
	expect(0, "/ids/n-0000000002", "create", "-s", "/ids/n-", "--server", to)
	mode, _, err := dial(to).Kind(t.Context(), "/container")
	require.NoError(t, err)
	require.Equal(t, client.ModeContainer, mode)
}

func TestImportWarnsOfWhatDoesNotFit(t *testing.T) {
	_, from := newServer(t)
	to := embedded.Start(t)
	runAt(t, from, 0, "", "create /secured x x509:CN=app:cdrwa")
	for _, dryRun := range []string{"--dry-run=true", "--dry-run=false"} {
		status, _, stderr := run("", "import", from, to, dryRun)
		require.Zero(t, status, stderr)
		require.Contains(t, stderr, `warning: "/secured": its ACL, and maybe others, has the scheme "x509"`)
		require.NotContains(t, stderr, "ready")
	}
}
