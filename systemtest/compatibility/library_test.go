package compatibility

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	goclient "github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestLibrary checks that the calls which the Go library composes of several requests work alike with both servers.
func TestLibrary(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{ZooKeeper, Zabkeeper} {
		t.Run(kind, func(t *testing.T) {
			server := New(t, kind, Configuration{})
			c := processes.Connect(t, goclient.Options{Servers: []string{server.Address}, StepwiseParents: true})
			t.Run("parents", func(t *testing.T) { createParents(t, c) })
			t.Run("put", func(t *testing.T) { putConcurrently(t, c) })
			t.Run("chroot", func(t *testing.T) {
				below := processes.Connect(t, goclient.Options{Servers: []string{server.Address + "/prod/app"}})
				require.ErrorContains(t, below.EnsurePath(t.Context(), "/a/b"), "chroot /prod/app")
			})
			t.Run("killed server", func(t *testing.T) { readThroughAKill(t, server) })
		})
	}
}

func createParents(t *testing.T, c *goclient.Client) {
	o := goclient.CreateOptions{Mode: goclient.ModeEphemeralSequential, Parents: true}
	path, stat, err := c.Create2(t.Context(), "/services/web/", []byte("x"), o)
	require.NoError(t, err)
	require.Equal(t, "/services/web/0000000000", path)
	require.Equal(t, c.SessionID(), stat.EphemeralOwner)

	_, err = c.Create(t.Context(), "/services/web", nil, goclient.CreateOptions{Parents: true})
	require.ErrorIs(t, err, goclient.ErrNodeExists)
	_, err = c.Create(t.Context(), path+"/a/b", nil, goclient.CreateOptions{Parents: true})
	require.ErrorIs(t, err, goclient.ErrNoChildrenForEphemerals)
}

// putConcurrently checks that one writer creates the znode, and that each of the others replaces it once.
func putConcurrently(t *testing.T, c *goclient.Client) {
	const path = "/settings/mail/host"
	_, err := c.Put(t.Context(), path, nil, goclient.CreateOptions{})
	require.ErrorIs(t, err, goclient.ErrNoNode)
	_, err = c.Put(t.Context(), "/n-", nil, goclient.CreateOptions{Mode: goclient.ModePersistentSequential})
	require.ErrorIs(t, err, goclient.ErrBadArguments)

	versions := make([]int32, 4)
	var writers sync.WaitGroup
	for i := range versions {
		writers.Go(func() {
			stat, err := c.Put(t.Context(), path, []byte{byte(i)}, goclient.CreateOptions{Parents: true})
			assert.NoError(t, err)
			versions[i] = stat.Version
		})
	}
	writers.Wait()
	require.ElementsMatch(t, []int32{0, 1, 2, 3}, versions)
	lastWriter, _, err := c.Get(t.Context(), path)
	require.NoError(t, err)
	require.EqualValues(t, 3, versions[lastWriter[0]])
}

// readThroughAKill kills and restarts the server while a read is on its way, without and with RetryReads.
func readThroughAKill(t *testing.T, server *Server) {
	for retry, want := range map[bool]error{false: goclient.ErrConnectionLoss, true: nil} {
		path := fmt.Sprint("/retry-", retry)
		restart := sync.OnceFunc(func() {
			server.Kill()
			assert.NoError(t, server.Start())
		})
		c := processes.Connect(t, goclient.Options{
			Servers:        []string{server.Address},
			SessionTimeout: 30 * time.Second,
			RetryReads:     retry,
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := goclient.DefaultDialer(ctx, network, address)
				return tripwire{conn, path, restart}, err
			},
		})
		_, _, err := c.Exists(t.Context(), path)
		restart() // waits until the first call has returned
		require.ErrorIs(t, err, want)
	}
}

// tripwire is a connection that calls trip before it sends a request for path.
type tripwire struct {
	net.Conn
	path string
	trip func()
}

func (c tripwire) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(c.path)) {
		c.trip()
	}
	return c.Conn.Write(b)
}
