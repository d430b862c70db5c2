package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/process"
)

func TestStart(t *testing.T) {
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{embedded.Start(t)}})
	require.NoError(t, err)
	defer c.Close(t.Context())
	if path, err := c.Create(t.Context(), "/a/b", nil, client.CreateOptions{Parents: true}); err != nil ||
		path != "/a/b" {
		t.Errorf("got %q, %v", path, err)
	}
}

func TestTheProgramMayChangeItsDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	s, err := embedded.New(embedded.Options{Dir: "data"})
	require.NoError(t, err)
	first, err := filepath.Abs("data")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	require.NoError(t, s.Close())
	if _, err := os.Stat(filepath.Join(first, "stopped")); err != nil {
		t.Errorf("the server has lost its directory: %v", err)
	}
}

// TestADirectoryKeepsTheData starts a second server on the data directory of the first.
func TestADirectoryKeepsTheData(t *testing.T) {
	o := embedded.Options{Dir: filepath.Join(t.TempDir(), "data")}
	for round := range 2 {
		s, err := embedded.New(o)
		require.NoError(t, err)
		c, err := client.Dial(t.Context(), client.Options{Servers: []string{s.Address()}})
		require.NoError(t, err)
		if _, found, err := c.Exists(t.Context(), "/kept"); found != (round == 1) || err != nil {
			t.Errorf("round %d: got %v, %v", round, found, err)
		}
		if round == 0 {
			_, err := c.Create(t.Context(), "/kept", nil, client.CreateOptions{})
			assert.NoError(t, err)
		}
		assert.NoError(t, c.Close(t.Context()))
		assert.NoError(t, s.Close())
	}
}

// TestClientOutlivesAServerInMemory: the new server has never seen the client's last transaction.
func TestClientOutlivesAServerInMemory(t *testing.T) {
	ports, err := process.FreeHighPorts(1)
	require.NoError(t, err)
	o := embedded.Options{Address: fmt.Sprint("127.0.0.1:", ports[0])}
	var c *client.Client
	for round := range 2 {
		s, err := embedded.New(o)
		require.NoError(t, err)
		if round == 0 {
			c, err = client.Dial(t.Context(), client.Options{Servers: []string{o.Address}, SessionTimeout: time.Second, RenewSession: true})
			require.NoError(t, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		for written := 0; written < 20 && ctx.Err() == nil; {
			if _, err = c.Set(ctx, "/", nil, client.AnyVersion); err == nil {
				written++
			}
		}
		if cancel(); round == 1 {
			_ = c.Close(t.Context())
		}
		if err := errors.Join(err, s.Close()); err != nil {
			t.Errorf("round %d: %v", round, err)
		}
	}
}
