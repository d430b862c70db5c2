package members

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// host is a machine of a test's cluster.
type host struct {
	*processes.Server
	t       *testing.T
	cluster *processes.Cluster
	// observes is set if node tables list it as an observer.
	observes bool
}

// newHosts returns machines with the addresses 127.0.0.1, 127.0.0.2 and so on.
func newHosts(t *testing.T, n int) (hosts []*host) {
	cluster := processes.Empty(t)
	for i, spec := range processes.Loopback(t, n) {
		spec.Host = fmt.Sprint("127.0.0.", i+1)
		s := cluster.Add(i+1, spec)
		s.Data = filepath.Join(s.Dir, "disk", "data")
		hosts = append(hosts, &host{Server: s, t: t, cluster: cluster})
	}
	return hosts
}

func (h *host) serve(flags ...string) {
	h.t.Helper()
	h.Args = append([]string{processes.Binary, "serve", "--data", h.Data}, flags...)
	h.cluster.Start(h.Server)
}

func (h *host) awaitServing() {
	h.t.Helper()
	h.cluster.AwaitServing(h.Server)
}

// nodesFlag writes the node table of these hosts, and returns the flag that names it.
func (h *host) nodesFlag(all ...*host) string {
	h.t.Helper()
	text := ""
	for i, o := range all {
		text += fmt.Sprintf("%d %s %d %d %d", i+1, o.Host, o.Ports[0], o.Ports[1], o.Ports[2])
		if o.observes {
			text += " role=observer"
		}
		text += "\n"
	}
	file := filepath.Join(h.Dir, "nodes.txt")
	require.NoError(h.t, os.WriteFile(file, []byte(text), 0o644))
	return "--nodes=" + file
}

func (h *host) joinFlags(member *host, more ...string) []string {
	ports := fmt.Sprintf("--ports=%d,%d,%d", h.Ports[0], h.Ports[1], h.Ports[2])
	return append([]string{"--join", member.Client, "--host", h.Host, ports}, more...)
}

// lose simulates the loss of the machine: it kills the server and deletes its disk.
func (h *host) lose() {
	h.t.Helper()
	h.Kill()
	require.NoError(h.t, os.RemoveAll(filepath.Dir(h.Data)))
}

// awaitAnswer waits until the server runs, whether or not it serves clients.
func (h *host) awaitAnswer() {
	h.t.Helper()
	processes.Eventually(h.t, h.Client+" answers", func() bool { return h.Word("srvr") != "" })
}

// refusesToJoin checks that a server does not start with these flags, says why, and stores nothing.
func (h *host) refusesToJoin(flags []string, why string) {
	h.t.Helper()
	_, err := processes.Run(append([]string{"serve", "--data", h.Data}, flags...)...)
	if err == nil || !strings.Contains(err.Error(), why) {
		h.t.Errorf("serve %v: got %v, want %q", flags, err, why)
	}
	if stored, _ := os.ReadDir(filepath.Dir(h.Data)); len(stored) > 0 {
		h.t.Errorf("serve %v has stored %v", flags, stored)
	}
}

// trio is a cluster of three voters, of which the tests destroy the third.
type trio struct {
	one, two, three *host
	// spare is the machine that replaces the third.
	spare *host
}

func newTrio(t *testing.T) *trio {
	hosts := newHosts(t, 4)
	return &trio{hosts[0], hosts[1], hosts[2], hosts[3]}
}

func (c *trio) foundWithLists() {
	for i, h := range []*host{c.one, c.two, c.three} {
		h.serve(fmt.Sprint("--id=", i+1), h.nodesFlag(c.one, c.two, c.three))
	}
	c.one.cluster.AwaitServing(c.one.Server, c.two.Server, c.three.Server)
}

func (c *trio) foundByCommands() {
	t := c.one.t
	c.one.serve("--client-address", c.one.Client)
	c.one.awaitServing()
	for _, h := range []*host{c.two, c.three} {
		h.serve(h.joinFlags(c.one)...)
		h.awaitServing()
	}
	run(t, "node", "add", "--server", c.one.Client, c.two.Client, c.three.Client)
}

func (c *trio) replace() {
	c.spare.awaitAnswer()
	run(c.one.t, "node", "replace", "--timeout=1m", "--server", c.one.Client, c.spare.Client)
}

// TestLostMachineIsReplaced: one of three voters is lost, and no other server restarts. Its replacement gets the data and the vote.
func TestLostMachineIsReplaced(t *testing.T) {
	t.Parallel()
	for name, configStyle := range map[string]struct {
		found, replace func(*trio)
	}{
		"from a list": {(*trio).foundWithLists, func(c *trio) {
			c.spare.serve("--id=3", c.spare.nodesFlag(c.one, c.two, c.spare))
			c.replace()
		}},
		"all lists are edited": {(*trio).foundWithLists, func(c *trio) {
			c.one.nodesFlag(c.one, c.two, c.spare)
			c.two.nodesFlag(c.one, c.two, c.spare)
			c.spare.serve("--id=3", c.spare.nodesFlag(c.one, c.two, c.spare))
			processes.Eventually(c.one.t, "server 1 may stop", func() bool {
				_, err := processes.Run("status", "--may-stop=1", "--server", c.one.Client)
				return err == nil
			})
			c.replace() // finds nothing to do
		}},
		"joined": {(*trio).foundByCommands, func(c *trio) {
			c.spare.refusesToJoin(c.spare.joinFlags(c.one, "--id=1"), "which is running")
			c.spare.serve(c.spare.joinFlags(c.one, "--id=3")...)
			_, err := processes.Run("node", "replace", "--server", c.one.Client, "3")
			require.ErrorContains(c.one.t, err, "server 3 does not answer at its present address")
			c.replace()
			run(c.one.t, "node", "replace", "--server", c.one.Client, "3")
		}},
		"joined, with a new disk": {(*trio).foundByCommands, func(c *trio) {
			c.spare = c.three
			c.spare.refusesToJoin(c.spare.joinFlags(c.one), "take its place with --id 3")
			c.spare.serve(c.spare.joinFlags(c.one, "--id=3")...)
			c.replace()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newTrio(t)
			configStyle.found(c)
			session := processes.Connect(t, client.Options{Servers: []string{c.one.Client}, SessionTimeout: 40 * time.Second})
			create := func(path string) {
				processes.Eventually(t, path+" is written", func() bool {
					_, _ = session.Create(t.Context(), path, nil, client.CreateOptions{}) // its answer may be lost with a leader
					_, exists, _ := session.Exists(t.Context(), path)
					return exists
				})
			}
			create("/before")
			c.three.lose()
			create("/without-the-third")

			configStyle.replace(c)

			c.two.Kill()
			create("/with-the-new-vote")
			if listed := run(t, "ls", "--server", c.spare.Client, "/"); !strings.Contains(listed, "before") {
				t.Errorf("the new server has:\n%s", listed)
			}
			if members, _, err := session.GetConfig(t.Context()); err != nil ||
				!strings.Contains(string(members), "server.3="+c.spare.Host) {
				t.Errorf("the members are:\n%s%v", members, err)
			}
		})
	}
}

// TestLostMachineReturns: a machine boots again after it was replaced. The members refuse it, and its replacement stays a member.
func TestLostMachineReturns(t *testing.T) {
	t.Parallel()
	for role, refusal := range map[string]string{"voter": "has gone to another data directory", "observer": "is already connected"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			trio := newTrio(t)
			trio.three.observes = role == "observer"
			trio.spare.observes = trio.three.observes
			// A new cluster does not wait for observers, but must know the data directory of this one.
			trio.three.serve("--id=3", trio.three.nodesFlag(trio.one, trio.two, trio.three))
			trio.three.awaitAnswer()
			trio.one.serve("--id=1", trio.one.nodesFlag(trio.one, trio.two, trio.three))
			trio.two.serve("--id=2", trio.two.nodesFlag(trio.one, trio.two, trio.three))
			trio.three.awaitServing()
			trio.three.End(time.Minute) // after a kill, its disk might not say yet that it has had the vote
			trio.spare.serve("--id=3", trio.spare.nodesFlag(trio.one, trio.two, trio.spare))
			trio.replace()

			trio.three.serve("--id=3", trio.three.nodesFlag(trio.one, trio.two, trio.three))
			processes.Eventually(t, "the former server is refused", func() bool { return strings.Contains(trio.three.ReadLog(), refusal) })
			trio.spare.awaitServing()
			if mode := trio.three.Mode(); mode != "" {
				t.Errorf("the former server serves clients as %s", mode)
			}
			if status, _ := processes.Run("status", "--server", trio.one.Client); role == "voter" &&
				!strings.Contains(status, "replaced_runs") {
				t.Errorf("status does not name the former server:\n%s", status)
			}
		})
	}
}

// TestReplaceLeavesARunningMember: a wrong number must not cost a healthy server its vote.
func TestReplaceLeavesARunningMember(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundWithLists()
	c.spare.serve("--id=3", c.spare.nodesFlag(c.one, c.two, c.spare))
	c.spare.awaitAnswer()
	_, err := processes.Run("node", "replace", "--timeout=1m", "--server", c.one.Client, c.spare.Client)
	if err == nil || !strings.Contains(err.Error(), "server 3 still runs") {
		t.Errorf("got %v", err)
	}
}

// TestJoinedServerFindsItsClusterAgain: the first server has no node table, so nothing stores its ports for other servers.
func TestJoinedServerFindsItsClusterAgain(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 2)
	first, guest := hosts[0], hosts[1]
	first.serve("--client-address", first.Client)
	first.awaitServing()
	guest.serve(guest.joinFlags(first)...)
	guest.awaitServing()
	guest.End(time.Minute)
	first.End(time.Minute)

	// An earlier release took other ports at each start.
	stale := fmt.Sprintf("2 127.0.0.2 %d %d %d\n1 127.0.0.1 1 2 3\n", guest.Ports[0], guest.Ports[1], guest.Ports[2])
	require.NoError(t, os.WriteFile(guest.Data+".nodes", []byte(stale), 0o644))
	first.serve("--client-address", first.Client)
	first.awaitServing()
	guest.serve(guest.joinFlags(first)...)
	guest.awaitServing()
	run(t, "node", "add", "--timeout=1m", "--server", first.Client, guest.Client)
}

// TestEmptiedFirstServerRejoins: its command names no other server, but it must not begin a second cluster.
func TestEmptiedFirstServerRejoins(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundByCommands()
	run(t, "create", "--server", c.two.Client, "/kept")
	members := c.one.Data + ".nodes"
	processes.Eventually(t, "the first server stores the members", func() bool {
		_, err := os.Stat(members)
		return err == nil
	})
	restartEmpty := func() {
		c.one.Kill()
		require.NoError(t, os.RemoveAll(c.one.Data))
		c.one.serve("--client-address", c.one.Client)
		c.one.awaitServing()
	}
	restartEmpty()
	require.Contains(t, run(t, "ls", "--server", c.one.Client, "/"), "kept")

	c.two.Kill()
	c.three.Kill()
	require.NoError(t, os.Remove(members))
	restartEmpty()
	require.NotContains(t, run(t, "ls", "--server", c.one.Client, "/"), "kept")
}

// TestEditKeepsAJoinedServer: one edit deletes the row of server 3, and does not know server 4.
func TestEditKeepsAJoinedServer(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundWithLists()
	c.spare.serve(c.spare.joinFlags(c.one, "--id=4")...)
	c.spare.awaitServing()
	run(t, "node", "add", "--observer", "--server", c.one.Client, c.spare.Client)
	for i, h := range []*host{c.one, c.two} {
		h.End(time.Minute)
		h.serve(fmt.Sprint("--id=", i+1), h.nodesFlag(c.one, c.two))
		h.awaitServing()
	}
	var members string
	processes.Eventually(t, "the edit removes server 3", func() bool {
		var err error
		members, err = processes.Run("get", "--server", c.one.Client, "/zookeeper/config")
		return err == nil && !strings.Contains(members, "server.3=")
	})
	require.Contains(t, members, "server.4=")
}
