package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// joinNewCluster returns the flags of 'serve --join' for a cluster that it starts.
func joinNewCluster(t *testing.T) Flags {
	t.Setenv(TokenVariable, "")
	address := startReachableStandalone(t, "joinWithoutToken=true\n")
	return Flags{Join: address}
}

func findPlain(addresses string) (remote.Cluster, bool, error) {
	return clusterAt{addresses}, false, nil
}

// resolveToStart returns a server that has joined, and is ready to start.
func resolveToStart(t *testing.T, f Flags) *process {
	j := &joiner{find: findPlain}
	t.Cleanup(j.ports.Release)
	plan, err := j.resolveJoiningIfNeeded(t.Context(), f, Origin{})
	require.NoError(t, err)
	p := newProcess(plan)
	p.joiner = j
	return p
}

// runJoined runs a server until stop is called.
func runJoined(t *testing.T, p *process) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, runServerOnce(ctx, p, zerolog.Nop())) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	processes.Eventually(t, "the server is ready", func() bool { return t.Failed() || reportsAMode(p.clientAddress()) })
	return stop
}

func TestJoinedServerReturnsWithItsCommand(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	f := joinNewCluster(t)
	second := resolveToStart(t, f)
	stopSecond := runJoined(t, second)
	third := resolveToStart(t, f)
	require.EqualValues(t, 3, third.Config.ID, "server 2 runs")
	stopThird := runJoined(t, third)

	stopSecond()
	again := resolveToStart(t, f)
	require.Equal(t, second.Config.Data, again.Config.Data)
	require.Equal(t, second.clientAddress(), again.clientAddress())
	require.Greater(t, resolveToStart(t, f).Config.ID, third.Config.ID, "another start has claimed server 2")
	runJoined(t, again)()

	stopThird()
	added := resolveToStart(t, f)
	added.joiner.ports.Release()
	require.Equal(t, []string{"this server has joined anew; to choose an earlier one, name its directory with --data: " +
		second.Config.Data + ", " + third.Config.Data}, added.joiner.warnings)

	down := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	whileDown := &joiner{find: func(string) (remote.Cluster, bool, error) { return silentCluster{clusterAt{f.Join}, down}, false, nil }}
	_, err := whileDown.resolveJoiningIfNeeded(t.Context(), f, Origin{})
	require.ErrorContains(t, err, second.Config.Data+", "+third.Config.Data)
	require.ErrorContains(t, err, "--data")

	own := third.ownRow()
	f.Ports = []int{int(own.ElectionPort), int(own.LeaderPort), int(own.ClientPort)}
	require.Equal(t, third.Config.Data, resolveToStart(t, f).Config.Data)

	require.NoError(t, os.RemoveAll(second.Config.Data))
	require.Equal(t, filepath.Join(home, ".zabkeeper-2"), resolveToStart(t, joinNewCluster(t)).Config.Data, "server 3 is of another cluster")
}

// A start that closed a port and opened it again would drop the connections that wait there.
func TestJoiningServerKeepsItsPorts(t *testing.T) {
	f := joinNewCluster(t)
	f.Data = filepath.Join(t.TempDir(), "data")
	p := resolveToStart(t, f)
	for _, address := range []string{p.ownRow().ElectionAddress(), p.ownRow().LeaderAddress(), p.clientAddress()} {
		_, err := resolver.Listen(address)
		require.Error(t, err, "another program can take %s", address)
	}
	early, err := net.Dial("tcp", p.clientAddress())
	require.NoError(t, err)
	defer early.Close()
	_, err = early.Write([]byte("srvr"))
	require.NoError(t, err)

	runJoined(t, p)
	answer, err := io.ReadAll(early)
	require.NoError(t, err)
	require.NotEmpty(t, answer)
}

type clusterAt []string

func (c clusterAt) Addresses() []string { return c }

func (c clusterAt) Asker() remote.Asker { return remote.Asker{Timeout: remote.AskTime} }

func (c clusterAt) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}

func TestServerJoinsAgainIfItsNumberIsTaken(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	f := joinNewCluster(t)
	first := resolveToStart(t, f)
	other := f
	other.ID = first.Config.ID
	other.Data = filepath.Join(t.TempDir(), "data")
	successor := resolveToStart(t, other)
	runJoined(t, first)()
	runJoined(t, successor)

	again := resolveToStart(t, f)
	require.Greater(t, again.Config.ID, first.Config.ID)
	require.Contains(t, again.joiner.warnings[0], "does not use "+first.Config.Data+", because")
	runJoined(t, again)
}

// silentCluster answers no question, because all of them go to a closed port.
type silentCluster struct {
	clusterAt
	closed string
}

func (c silentCluster) Asker() remote.Asker {
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return resolver.Dial(ctx, network, c.closed)
	}
	return remote.Asker{Dial: dial, Timeout: remote.AskTime}
}
