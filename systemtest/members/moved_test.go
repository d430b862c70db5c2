package members

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// moveTo ends the server, and gives its data directory to another machine.
func (h *host) moveTo(other *host) {
	h.t.Helper()
	h.Kill()
	require.NoError(h.t, os.Rename(filepath.Dir(h.Data), filepath.Dir(other.Data)))
}

// TestAllServersMove: with one edit of the node tables, each server that has moved looks like a copy to those that have not.
func TestAllServersMove(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 6)
	before, after := hosts[:3], hosts[3:]
	(&trio{one: before[0], two: before[1], three: before[2]}).foundWithLists()
	for _, h := range before {
		h.nodesFlag(after...)
	}
	for i, h := range after {
		before[i].moveTo(h)
		h.serve(fmt.Sprint("--id=", i+1), h.nodesFlag(after...))
		h.awaitServing()
	}
	processes.Eventually(t, "the members have the new addresses", func() bool {
		listed, _ := processes.Run("get", "--server", after[0].Client, "/zookeeper/config")
		return strings.Contains(listed, "server.1="+after[0].Host) && strings.Contains(listed, "server.3="+after[2].Host)
	})
}

// TestJoinedServerMoves follows the advice of a joined server that no longer has its address.
func TestJoinedServerMoves(t *testing.T) {
	t.Parallel()
	c := newTrio(t)
	c.foundByCommands()
	c.three.moveTo(c.spare)
	tables := []string{filepath.Join(c.spare.Data, "joined.nodes"), c.spare.Data + ".nodes"}
	text, err := os.ReadFile(tables[1])
	require.NoError(t, err)
	const notHere = "192.0.2.1" // reserved for examples
	require.NoError(t, os.WriteFile(tables[1], []byte(strings.Replace(string(text), c.three.Host, notHere, 1)), 0o644))

	_, err = processes.Run("serve", "--data", c.spare.Data, "--join", c.one.Client)
	require.ErrorContains(t, err, "zabkeeper node replace")
	for _, file := range tables {
		require.ErrorContains(t, err, file)
		require.NoError(t, os.Remove(file))
	}
	processes.Eventually(t, "the leader misses server 3", func() bool {
		_, err := processes.Run("status", "--may-stop=2", "--server", c.one.Client)
		return err != nil
	})
	c.spare.serve(c.spare.joinFlags(c.one)...)
	c.replace()
	c.two.Kill()
	processes.Eventually(t, "its vote counts", func() bool {
		_, err := processes.Run("set", "--server", c.spare.Client, "/", "written")
		return err == nil
	})
}

// startTwoCopies founds a cluster of three, and starts two of its copies with a node table of their own. Until the third has run,
// their members have the addresses of the originals.
func startTwoCopies(t *testing.T, originals, copies []*host) {
	t.Helper()
	production := &trio{one: originals[0], two: originals[1], three: originals[2]}
	production.foundWithLists()
	for i, h := range originals {
		h.Kill()
		require.NoError(t, os.CopyFS(copies[i].Data, os.DirFS(h.Data)))
	}
	production.foundWithLists()
	for i, h := range copies[:2] {
		h.serve(fmt.Sprint("--id=", i+1), h.nodesFlag(copies...))
	}
	copies[0].awaitServing()
}

// TestCopiesDoNotMixAddresses: a new member among the stored addresses would dial the originals, and ban them as older copies.
func TestCopiesDoNotMixAddresses(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 7)
	originals, copies, joining := hosts[:3], hosts[3:6], hosts[6]
	startTwoCopies(t, originals, copies)
	joining.serve(joining.joinFlags(copies[0])...)
	joining.awaitAnswer()

	_, err := processes.Run("node", "add", "--server", copies[0].Client, joining.Client)
	require.ErrorContains(t, err, "first start all servers of the node table")

	require.NoError(t, os.RemoveAll(copies[2].Data))
	copies[2].serve("--id=3", copies[2].nodesFlag(copies...))
	processes.Eventually(t, "the advice works", func() bool {
		_, err := processes.Run("node", "add", "--server", copies[0].Client, joining.Client)
		return err == nil
	})
	members, err := processes.Run("get", "--server", joining.Client, "/zookeeper/config")
	require.NoError(t, err)
	for _, h := range originals {
		require.NotContains(t, members, h.Client)
		h.awaitServing()
	}
}

func TestCommandsStayWithTheCopies(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 6)
	originals, copies := hosts[:3], hosts[3:]
	startTwoCopies(t, originals, copies)

	for _, command := range [][]string{{"status"}, {"node", "list"}} {
		shown, _ := processes.Run(append(command, "--server", copies[0].Client)...) // status fails, because a copy is down
		require.Contains(t, shown, copies[1].Client)
		require.NotContains(t, shown, originals[2].Client)
	}

	_, err := processes.Run("node", "remove", "--server", copies[0].Client, "3")
	require.NoError(t, err)
	ofCopies, err := processes.Run("get", "--server", copies[0].Client, "/zookeeper/config")
	require.NoError(t, err)
	require.NotContains(t, ofCopies, "server.3=")
	ofOriginals, err := processes.Run("get", "--server", originals[0].Client, "/zookeeper/config")
	require.NoError(t, err)
	require.Contains(t, ofOriginals, "server.3=")
}
