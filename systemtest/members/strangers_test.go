package members

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func lineOf(s *processes.Server) string {
	return fmt.Sprintf("%s;%s", strings.TrimSpace(processes.ServerLines(s)), s.Client)
}

// startWithLines starts the next server of a cluster. Its zoo.cfg lists the earlier servers and itself, and theirs do not list it.
func startWithLines(t *testing.T, c *processes.Cluster) *processes.Server {
	t.Helper()
	s := c.Add(len(c.Servers)+1, processes.Loopback(t, 1)[0])
	text := "tickTime=2000\ninitLimit=10\nsyncLimit=5\nreconfigEnabled=true\nstandaloneEnabled=false\noperators=\n" +
		"DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=\ndataDir=" + s.Data + "\n"
	for _, known := range c.Servers {
		text += lineOf(known) + "\n"
	}
	c.WriteZooCfg(s, text)
	c.Start(s)
	return s
}

// awaitRefusal waits until a server that has no link to a leader gives this reason, and returns its last zxid.
func awaitRefusal(t *testing.T, s *processes.Server, why string) (zxid string) {
	t.Helper()
	processes.Eventually(t, "the server says: "+why, func() bool {
		status, err := client.Status(t.Context(), client.DefaultDialer, s.Client)
		if err != nil {
			return false
		}
		zxid = status.Zxid
		return status.Phase != "broadcast" && strings.Contains(status.Why, why)
	})
	return zxid
}

// TestStrangerGetsDataOnceItIsNamed grows one server to two, whose quorum needs the new one, and then to three.
func TestStrangerGetsDataOnceItIsNamed(t *testing.T) {
	t.Parallel()
	const unlisted = "is not in this server's node table"
	c := processes.Empty(t)
	first := startWithLines(t, c)
	c.AwaitServing(first)
	second := startWithLines(t, c)
	empty := awaitRefusal(t, second, unlisted)

	change := client.Reconfig{Joining: []string{lineOf(second)}, IfConfig: client.AnyConfig}
	_, _, err := processes.Connect(t, client.Options{Servers: []string{first.Client}}).Reconfig(t.Context(), change)
	require.ErrorIs(t, err, client.ErrNewConfigNoQuorum)
	require.Equal(t, empty, awaitRefusal(t, second, unlisted), "a reconfig without permission names no server")

	super := processes.Connect(t, client.Options{Servers: []string{first.Client}, Digest: &client.Digest{User: "super", Password: "test"}})
	_, _, err = super.Reconfig(t.Context(), change)
	require.NoError(t, err, "the first attempt succeeds")
	c.AwaitServing(second)

	third := startWithLines(t, c)
	awaitRefusal(t, third, unlisted)
	out, err := processes.Run("node", "add", "--auth", "digest:super:test", "--server", first.Client, third.Client)
	require.NoError(t, err)
	require.Contains(t, out, "3 voters, 0 observers")
}

// TestRemovedServerGetsNoWrites, also after a restart, although the node table or a token has once let it in.
func TestRemovedServerGetsNoWrites(t *testing.T) {
	t.Parallel()
	for name, choose := range map[string]func(*testing.T, *processes.Cluster) *processes.Server{
		"a follower": func(_ *testing.T, c *processes.Cluster) *processes.Server { return c.Followers()[0] },
		"the leader": func(_ *testing.T, c *processes.Cluster) *processes.Server { return c.AwaitLeader() },
		"a joined server": func(t *testing.T, c *processes.Cluster) *processes.Server {
			c.Plan(1)
			joined := c.Join()
			c.AwaitServing(joined)
			processes.Must(t, processes.Binary, "node", "add", joined.Client)
			return joined
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := processes.New(t, 3)
			removed := choose(t, c)
			staying := c.Servers[slices.IndexFunc(c.Servers, func(s *processes.Server) bool { return s != removed })]
			remove := func() (lastZxid string) {
				processes.Must(t, processes.Binary, "node", "remove", "--server", staying.Client, fmt.Sprint(removed.ID))
				return awaitRefusal(t, removed, "not a member")
			}
			remove()
			processes.Must(t, processes.Binary, "node", "add", removed.Client)
			c.AwaitServing(removed)

			last := remove()
			processes.Must(t, processes.Binary, "create", "--server", staying.Client, "/later")
			require.Equal(t, last, awaitRefusal(t, removed, "not a member"))
			removed.Kill()
			logged := len(removed.ReadLog())
			c.Start(removed)
			processes.Eventually(t, "the leader refuses it again", func() bool {
				return strings.Contains(removed.ReadLog()[logged:], " a member")
			})
			require.LessOrEqual(t, parseZxid(t, awaitRefusal(t, removed, "not a member")), parseZxid(t, last))
		})
	}
}

func parseZxid(t *testing.T, text string) uint64 {
	t.Helper()
	z, err := strconv.ParseUint(text, 0, 64)
	require.NoError(t, err)
	return z
}
