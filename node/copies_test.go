package node

import (
	"errors"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestRolledBackVolume: a server gets a copy of its directory that was made since its last start. It stays refused after the others
// have forgotten why, until its directory is emptied.
func TestRolledBackVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.awaitServing()
	i := (c.leaderIndex() + 1) % 3
	c.stop(i)
	volume, older := c.opts[i].DataDir, t.TempDir()
	require.NoError(t, os.CopyFS(older, os.DirFS(volume)))
	c.start(i)
	c.awaitServing()
	c.stop((i + 1) % 3) // so that the write needs this server
	processes.Eventually(t, "a write succeeds", func() bool {
		_, err := c.dial(client.Options{}).Set(t.Context(), "/", nil, client.AnyVersion)
		return err == nil
	})
	c.stop(i)
	c.opts[i].DataDir = older
	for range 2 { // as if the copy had been made during that run
		dir, err := datadir.Open(c.opts[i].WithDefaults().FS, older, datadir.Options{ServerID: c.opts[i].ID})
		if err == nil {
			_, err = dir.IncrementBootCount()
			err = errors.Join(err, dir.Close())
		}
		require.NoError(t, err)
	}
	c.start(i)
	processes.Eventually(t, "the server stops", func() bool { return c.nodes[i].failure.Load() != nil })
	if err := c.nodes[i].Close(); !errors.Is(err, datadir.ErrRefused) {
		t.Fatal(err)
	}
	c.nodes[i] = nil
	c.stop((i + 2) % 3)
	if n, err := Open(c.opts[i]); !errors.Is(err, datadir.ErrRefused) {
		t.Fatalf("the next start: %v", errors.Join(err, n.Close()))
	}
	c.opts[i].DataDir = t.TempDir()
	for i := range c.nodes {
		c.start(i)
	}
	c.awaitServing()
}
