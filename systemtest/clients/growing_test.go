//go:build linux

package clients

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// serverFiles says how the servers of a cluster list each other.
type serverFiles struct {
	ports   bool // the server lines have the client ports; otherwise only clientPort has them
	dynamic bool // the lines are in a dynamicConfigFile
	table   bool // they are the rows of a node table; ports then stands for advertise_client_addresses
}

// growing is a cluster of up to five servers, with an application of Curator that was given the first three.
type growing struct {
	*testing.T
	cluster *processes.Cluster
	files   serverFiles
	servers []*processes.Server // by number, from 1
	running []*processes.Server

	in      io.Writer
	out     *bufio.Scanner
	session string
}

// membersWay is one way of the manual to add servers 4 and 5, and to remove them again.
type membersWay struct{ grow, shrink func(*growing) }

var membersWays = map[string]membersWay{
	"edited files": {
		func(g *growing) { g.launch(5, g.servers[3:]); g.restartWith(5, g.servers[:3]) },
		func(g *growing) { g.restartWith(3, g.servers[:3]) },
	},
	"node add": {
		func(g *growing) { g.startNew(); g.command("node", "add", g.servers[3].Client, g.servers[4].Client) },
		(*growing).removeByCommand,
	},
	"join": {
		func(g *growing) { g.join(); g.command("node", "add", "4", "5") },
		(*growing).removeByCommand,
	},
	"reconfig": {
		func(g *growing) {
			g.startNew()
			g.command("cli", "reconfig", "-add", g.line(g.servers[3])+","+g.line(g.servers[4]))
		},
		func(g *growing) { g.command("cli", "reconfig", "-remove", "4,5") },
	},
}

// TestCuratorWhileTheClusterGrows: Curator keeps its session when any one server stops. It follows the members if their lines have
// client ports, and otherwise keeps the servers that it was given.
func TestCuratorWhileTheClusterGrows(t *testing.T) {
	t.Parallel()
	jars := compile(t, "CuratorMembers.java")
	kinds := map[string]serverFiles{"classic lines": {}, "dynamic file": {ports: true, dynamic: true}}
	ways := map[string]membersWay{"node add": membersWays["node add"]}
	if !testing.Short() {
		ways = membersWays
		kinds["classic lines in a dynamic file"] = serverFiles{dynamic: true}
		kinds["lines with ports"] = serverFiles{ports: true}
		kinds["node table"] = serverFiles{table: true}
		kinds["node table that advertises"] = serverFiles{ports: true, table: true}
	}
	for kind, files := range kinds {
		for name, way := range ways {
			t.Run(kind+"/"+name, func(t *testing.T) {
				g := newGrowing(t, files)
				g.startCurator(jars)
				way.grow(g)
				g.check(5)
				way.shrink(g)
				g.check(3)
			})
		}
	}
}

// TestReconfigOfAClientPort: the cluster says what is left to do, and then keeps the new port through a rolling restart.
func TestReconfigOfAClientPort(t *testing.T) {
	t.Parallel()
	for name, files := range map[string]serverFiles{"dynamic file": {ports: true, dynamic: true}, "classic lines": {}} {
		t.Run(name, func(t *testing.T) {
			g := newGrowing(t, files)
			moved := g.servers[2]
			before, port := moved.Client, processes.FreePorts(t, 1)[0]
			moved.Ports[2], moved.Client = port, fmt.Sprint("127.0.0.1:", port)
			line, _, _ := strings.Cut(g.line(moved), ";")
			g.command("cli", "reconfig", "-add", fmt.Sprint(line, ";", port))
			processes.Eventually(t, "status names both addresses", func() bool {
				return strings.Contains(g.status(), fmt.Sprintf("server 3 serves clients at %s, but the members list %s", before, moved.Client))
			})
			if files.dynamic {
				g.awaitDynamicFiles(fmt.Sprint(";", port), 1)
			} else {
				g.writeFiles(moved, 3)
			}
			for _, s := range slices.Backward(g.running) {
				g.restart(s)
			}
			g.awaitAgreement()
			require.Contains(t, g.command("get", "/zookeeper/config"), fmt.Sprint(port))
		})
	}
}

// TestChangedClientPort follows the advice for a server whose clientPort was edited, and which the members therefore list wrongly.
func TestChangedClientPort(t *testing.T) {
	t.Parallel()
	g := newGrowing(t, serverFiles{})
	moved, port := g.servers[2], processes.FreePorts(t, 1)[0]
	moved.Ports[2], moved.Client = port, fmt.Sprint("127.0.0.1:", port)
	g.restartWith(3, g.servers[2:3])
	processes.Eventually(t, "status has the advice", func() bool { return strings.Contains(g.status(), "'zabkeeper node replace'") })
	g.command("node", "replace", moved.Client)
	g.awaitAgreement()
}

func newGrowing(t *testing.T, files serverFiles) *growing {
	g := &growing{T: t, cluster: processes.Empty(t), files: files}
	for i, spec := range processes.Loopback(t, 5) {
		g.servers = append(g.servers, g.cluster.Add(i+1, spec))
	}
	g.launch(3, g.servers[:3])
	g.cluster.AwaitServing(g.running...)
	return g
}

func (g *growing) line(s *processes.Server) string {
	line := fmt.Sprintf("server.%d=%s:%d:%d:participant", s.ID, s.Host, s.Ports[1], s.Ports[0])
	if g.files.ports || g.files.table {
		line += fmt.Sprint(";", s.Ports[2])
	}
	return line
}

// writeFiles gives a server the files of a cluster with the first servers.
func (g *growing) writeFiles(s *processes.Server, size int) {
	write := func(dir, name, text string) string {
		require.NoError(g, os.MkdirAll(dir, 0o755))
		require.NoError(g, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}
	var lines, rows string
	for _, m := range g.servers[:size] {
		lines += g.line(m) + "\n"
		rows += fmt.Sprintln(m.ID, m.Host, m.Ports[0], m.Ports[1], m.Ports[2])
	}
	if g.files.table {
		s.Args = []string{processes.Binary, "serve", "--id", fmt.Sprint(s.ID), "--nodes", write(s.Dir, "nodes.txt", rows), "--data", s.Data}
		s.Args = append(s.Args, g.advertising(s)...)
		return
	}
	if g.files.dynamic {
		lines = "dynamicConfigFile=" + write(s.Dir, "dynamic", lines) + "\n"
	}
	if !g.files.ports {
		lines += fmt.Sprintln("clientPort =", s.Ports[2])
	}
	write(s.Data, "myid", fmt.Sprint(s.ID))
	const common = "tickTime=2000\ninitLimit=10\nsyncLimit=5\nreconfigEnabled=true\nadmin.enableServer=false\n"
	s.Args = []string{processes.Binary, "serve", "--zoocfg", write(s.Dir, "zoo.cfg", common+"dataDir="+s.Data+"\n"+lines)}
}

// advertising returns the flags that let Curator follow the members of a node table.
func (g *growing) advertising(s *processes.Server) []string {
	if !g.files.table || !g.files.ports {
		return nil
	}
	file := filepath.Join(s.Dir, "advertise.toml")
	require.NoError(g, os.MkdirAll(s.Dir, 0o755))
	require.NoError(g, os.WriteFile(file, []byte("advertise_client_addresses = true\n"), 0o600))
	return []string{"--config", file}
}

func (g *growing) launch(size int, servers []*processes.Server) {
	for _, s := range servers {
		g.writeFiles(s, size)
		require.NoError(g, s.Launch())
	}
	g.running = append(g.running, servers...)
}

// startNew starts servers 4 and 5, which wait until a command names them.
func (g *growing) startNew() {
	g.launch(5, g.servers[3:])
	for _, s := range g.servers[3:] {
		processes.Eventually(g, s.Client+" answers", func() bool { return s.Word("srvr") != "" })
	}
}

func (g *growing) join() {
	for _, s := range g.servers[3:] {
		s.Args = []string{processes.Binary, "serve", "--join", g.servers[0].Client, "--id", fmt.Sprint(s.ID), "--data", s.Data,
			"--ports", fmt.Sprintf("%d,%d,%d", s.Ports[0], s.Ports[1], s.Ports[2])}
		s.Args = append(s.Args, g.advertising(s)...)
		require.NoError(g, s.Launch())
		g.cluster.AwaitServing(s)
		g.running = append(g.running, s)
	}
}

func (g *growing) removeByCommand() { g.command("node", "remove", "4", "5") }

func (g *growing) restartWith(size int, servers []*processes.Server) {
	for _, s := range servers {
		g.writeFiles(s, size)
		g.restart(s)
	}
}

// restart stops a server, lets the application work without it, and starts it again.
func (g *growing) restart(s *processes.Server) {
	s.End(20 * time.Second)
	if g.in != nil {
		g.askCurator()
	}
	require.NoError(g, s.Launch())
	g.cluster.AwaitServing(s)
}

// command runs a command at server 1, and returns its output.
func (g *growing) command(words ...string) string {
	names := 1
	if words[0] == "node" {
		names = 2
	}
	out, err := processes.Run(slices.Concat(words[:names], []string{"--server", g.servers[0].Client}, words[names:])...)
	require.NoError(g, err, out)
	return out
}

func (g *growing) status() string {
	out, _ := processes.Run("status", g.servers[0].Client) // it fails if a server does not answer
	return out
}

func (g *growing) awaitAgreement() {
	require.EventuallyWithT(g, func(t *assert.CollectT) {
		out, err := processes.Run("status", g.servers[0].Client)
		assert.NoError(t, err)
		assert.NotContains(t, out, "members_differ")
	}, 30*time.Second, 200*time.Millisecond)
}

// awaitDynamicFiles waits until a text occurs so many times in the dynamic file of every server that has one.
func (g *growing) awaitDynamicFiles(wanted string, times int) {
	for _, s := range g.running {
		processes.Eventually(g, "the dynamic file is up to date", func() bool {
			text, err := os.ReadFile(filepath.Join(s.Dir, "dynamic"))
			return os.IsNotExist(err) || strings.Count(string(text), wanted) == times
		})
	}
}

func addressesOf(servers []*processes.Server) (addresses []string) {
	for _, s := range servers {
		addresses = append(addresses, s.Client)
	}
	return addresses
}

func (g *growing) startCurator(jars string) {
	cmd := command(g.T, "java", append(java(jars, "CuratorMembers"), strings.Join(addressesOf(g.servers[:3]), ","))...)
	in, out := processes.Pipes(g.T, cmd)
	g.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	g.in, g.out = in, bufio.NewScanner(out)
	g.askCurator()
}

// askCurator has the application write, checks that it still has its first session, and returns the servers that it knows.
func (g *growing) askCurator() []string {
	_, err := fmt.Fprintln(g.in)
	require.NoError(g, err)
	require.True(g, g.out.Scan(), "the application has ended")
	session, servers, _ := strings.Cut(g.out.Text(), " ")
	if g.session == "" {
		g.session = session
	}
	require.Equal(g, g.session, session)
	return strings.Split(servers, ",")
}

// check waits until the cluster has this many members, and then restarts each of them.
func (g *growing) check(size int) {
	processes.Eventually(g, "the members have changed", func() bool {
		return strings.Count(g.command("get", "/zookeeper/config"), ":participant") == size
	})
	for _, s := range g.running[size:] {
		s.End(20 * time.Second)
	}
	g.running = g.running[:size]
	g.cluster.AwaitServing(g.running...)
	if g.files.dynamic {
		g.awaitDynamicFiles(":participant", size)
	}
	want := addressesOf(g.servers[:3])
	if g.files.ports {
		want = addressesOf(g.running)
	}
	slices.Sort(want)
	knowsThem := func() bool { return slices.Equal(want, slices.Sorted(slices.Values(g.askCurator()))) }
	for _, s := range g.running {
		processes.Eventually(g, fmt.Sprint("Curator knows ", want), knowsThem)
		g.restart(s)
	}
	g.awaitAgreement()
}
