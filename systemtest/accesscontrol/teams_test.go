package accesscontrol_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// newTeam starts a server with teamRule and an admin port. configure replaces its further settings.
func newTeam(t *testing.T, more string) (teamA *team, configure func(more string)) {
	rules := filepath.Join(t.TempDir(), "access.toml")
	require.NoError(t, os.WriteFile(rules, []byte(teamRule), 0o600))
	teamA = &team{T: t, admin: fmt.Sprint("127.0.0.1:", processes.FreePorts(t, 1)[0])}
	settings := func(more string) string {
		return fmt.Sprintf("access_file = %q\nfour_letter_words = ['*']\n%s\n[admin]\naddress = %q\n", rules, more, teamA.admin)
	}
	c := processes.NewWith(t, 1, settings(more))
	teamA.server = c.Servers[0]
	teamA.member = processes.Connect(t, client.Options{Servers: c.Addresses(), Digest: &client.Digest{User: "bob", Password: "pw"}})
	teamA.fill()
	return teamA, func(more string) { c.Configure(settings(more)) }
}

const superDigest = "super_digest = 'super:D/InIHSb7yEEbrWz8b9l71RjZJU='\n"

func TestWordListsZnodesForOperators(t *testing.T) {
	t.Parallel()
	a, _ := newTeam(t, superDigest)
	if out, err := processes.Run("word", "dump", a.server.Client); err != nil || !strings.Contains(out, teamSecret) {
		t.Errorf("an operator got %q, %v", out, err)
	}
	a, _ = newTeam(t, superDigest+"operators = []")
	if out, err := processes.Run("word", "dump", a.server.Client); err == nil || !strings.Contains(out, "needs admin rights") {
		t.Errorf("an outsider got %q, %v", out, err)
	}
}

// TestOnlyOperatorsLetServersIn: a server that follows gets every znode, so skip_acl must not let an outsider invite or add one.
func TestOnlyOperatorsLetServersIn(t *testing.T) {
	t.Parallel()
	a, _ := newTeam(t, superDigest+"skip_acl = true\noperators = []")
	if out, err := processes.Run("node", "invite", "--server", a.server.Client); err == nil {
		t.Errorf("an outsider got the token %q", out)
	}
	if _, err := a.member.Create(a.Context(), "/zookeeper/config/guest-0", nil, client.CreateOptions{}); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("an outsider creates the znode of a guest: %v", err)
	}
	ports := processes.FreePorts(t, 2)
	observer := fmt.Sprintf("server.9=127.0.0.1:%d:%d:observer", ports[0], ports[1])
	change := client.Reconfig{Joining: []string{observer}, IfConfig: client.AnyConfig}
	if _, _, err := a.member.Reconfig(a.Context(), change); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("an outsider adds a member: %v", err)
	}

	a, _ = newTeam(t, superDigest)
	processes.Must(t, processes.Binary, "node", "invite", "--server", a.server.Client)
	if _, _, err := a.member.Reconfig(a.Context(), change); err != nil {
		t.Errorf("an operator adds a member: %v", err)
	}
}

func TestPageFollowsTheSuperUsersPassword(t *testing.T) {
	t.Parallel()
	teamA, configure := newTeam(t, superDigest)
	login := "digest " + base64.StdEncoding.EncodeToString([]byte(superLogin)) // as the page sends it
	routes := []string{"/commands/dump", "/api/children?path=" + teamRoot}
	for _, route := range routes {
		if answer := teamA.request("GET", teamA.admin+route, login); !strings.Contains(answer, teamSecret) {
			t.Errorf("%s answers the super user with %q", route, answer)
		}
	}

	configure("")
	teamA.server.Signal(syscall.SIGHUP)
	processes.Eventually(t, "the server reloads", func() bool { return strings.Contains(teamA.server.ReadLog(), "settings reloaded") })
	for _, route := range routes {
		if answer := teamA.request("GET", teamA.admin+route, login); strings.Contains(answer, teamSecret) {
			t.Errorf("%s still accepts the removed password: %q", route, answer)
		}
	}
}
