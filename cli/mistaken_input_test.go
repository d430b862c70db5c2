package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestSetACLRefusesAPassword(t *testing.T) {
	const hashed = "digest:anna:ikIaKsbtGweaHnb/jKn7OHqbunM="
	for list, refused := range map[string]bool{
		"digest:bob:secret:cdrwa":                         true,
		"digest:bob:secret:cdrwa,world:anyone:cdrw":       true,
		"digest:bob:secret:cdrwa,digest:eve:secret:cdrwa": true,
		"digest:bob:secret:cdrwa,world:anyone:a":          true,
		"digest:bob:secret:r," + hashed + ":cdrwa":        true,
		hashed + ":r": false,
	} {
		_, address := newServer(t)
		run("create /a\ncreate /b\ncreate /c\n", "cli", address)
		status, _, stderr := run("", "cli", address, "setAcl", "-R", "/a", list)
		assert.Equal(t, refused, status == 1 && strings.Contains(stderr, "nothing was changed"), "%s: %s", list, stderr)
		assert.NotContains(t, stderr, "secret")
		run("setAcl /b "+list+"\n", "cli", address)
		status, _, _ = asLink(t, address, "", "setAcl", "/c", list)
		require.Zero(t, status, list)
		for path, unchanged := range map[string]bool{"/a": refused, "/b": refused, "/c": false} {
			_, acl, _ := run("", "cli", address, "getAcl", path)
			assert.Equal(t, unchanged, !strings.Contains(acl, "digest"), "%s %s", path, list)
		}
	}
}

func TestChrootWithFurtherHosts(t *testing.T) {
	t.Setenv("ZABKEEPER_SERVERS", embedded.Start(t)+"/app,b:2181/app")
	status, _, stderr := run("", "put", "-p", "/settings", "new")
	assert.Zero(t, status)
	assert.Equal(t, `warning: the chroot is "/app,b:2181/app", so b:2181 is not used as a server; `+
		"write the chroot once, after the last host\n", stderr)
}

func TestWatchWithoutTwoDashes(t *testing.T) {
	_, address := newServer(t)
	status, _, stderr := run("", "watch", "--server", address, "/a", "ls", "-l")
	assert.Equal(t, 2, status)
	assert.Contains(t, stderr, "if it is meant for ls, put -- before that command")

	const missing = "no-such-program" // which ends the watch
	_, _, stderr = run("watch / "+missing+" -i\n", "cli", address)
	assert.Contains(t, stderr, "warning: --initial (-i) goes to 'watch', not to "+missing)
}
