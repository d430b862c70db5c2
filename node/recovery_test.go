package node

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestStoppedServerLeavesNothingToReplay: the log of its last run is in a last snapshot.
func TestStoppedServerLeavesNothingToReplay(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) { o.FS, o.DataDir, o.finalSnapshotRecords = vfs.NewMemory(), "/data", 1000 })
	c.awaitServing()
	body := (&wire.SetDataRequest{Path: []byte("/"), Version: -1}).Append(nil)
	sets := bytes.Repeat(tree.AppendFramed(nil, &tree.Transaction{Op: tree.OpSetData, Body: body}), 100)
	n := c.nodes[0]
	processes.Eventually(t, "the log is long enough", func() bool {
		n.engine.Submit(sets) // again and again, because a server that is paused for long stops to lead, and drops them
		n.engine.RunInLoop(func(*replica.Replica) {})
		return n.disk.LogCounts().Records >= 1000
	})
	processes.Eventually(t, "all records are applied", func() bool { return n.state.Applied() == n.disk.LastZxid() })
	c.stop(0)
	c.start(0)
	if got := c.nodes[0].recovery.Replayed; got > 10 {
		t.Errorf("the next start replayed %d transactions", got)
	}
}

// An idle server notices deleted files only at its next scrub. If it stops before that, its memory has the only copy of their data.
func TestStoppingServerReplacesDeletedFiles(t *testing.T) {
	t.Parallel()
	for _, deleted := range [][]string{{"snap"}, {"log"}, {"snap", "log", "meta"}} {
		t.Run(fmt.Sprint(deleted), func(t *testing.T) {
			c := newCluster(t, 1, func(o *Options) {
				o.SegmentBytes = 4096
				o.finalSnapshotRecords = 1
			})
			const znodes = 6
			createRandom(t, c, "/in-the-snapshot", znodes)
			c.stop(0)
			older, _ := filepath.Glob(filepath.Join(c.opts[0].DataDir, "log", "log.*"))
			for _, file := range older[:len(older)-1] { // as the server trims them
				require.NoError(t, os.Remove(file))
			}
			c.opts[0].finalSnapshotRecords = 1 << 30
			c.start(0)
			createRandom(t, c, "/in-the-log", znodes)
			for _, name := range deleted {
				removeAtomically(t, filepath.Join(c.opts[0].DataDir, name))
			}
			c.stop(0)
			c.start(0)
			c.awaitServing()
			if names, err := c.dialServer(0).Children(t.Context(), "/"); err != nil || len(names) != 2*znodes+1 {
				t.Errorf("the root has the children %q: %v", names, err)
			}
		})
	}
}

// A script that deletes old logs may take one that no snapshot covers yet.
func TestStoppingServerReplacesAnOlderLogFile(t *testing.T) {
	t.Parallel()
	for _, deleted := range []int{0, 1} {
		c := newCluster(t, 1, func(o *Options) { o.SegmentBytes = 4096 })
		const znodes = 8
		createRandom(t, c, "/n", znodes)
		files, _ := filepath.Glob(filepath.Join(c.opts[0].DataDir, "log", "log.0*"))
		if len(files) < 3 {
			t.Fatalf("the log has only the files %q", files)
		}
		require.NoError(t, os.Remove(files[deleted]))
		c.stop(0)
		c.start(0)
		c.awaitServing()
		if names, err := c.dialServer(0).Children(t.Context(), "/"); err != nil || len(names) != znodes+1 {
			t.Errorf("without file %d, the root has the children %q: %v", deleted, names, err)
		}
	}
}

// The server cannot write a log whose volume is gone, but it can keep the data in a snapshot.
func TestStoppingServerSavesTheDataOfALostLogVolume(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	createRandom(t, c, "/n", 1)
	log := filepath.Join(c.opts[0].DataDir, "log")
	removeAtomically(t, log)
	require.NoError(t, os.Symlink(filepath.Join(t.TempDir(), "gone", "log"), log))
	c.stop(0)
	if found, _ := filepath.Glob(filepath.Join(c.opts[0].DataDir, "snap", "snapshot.*")); len(found) == 0 {
		t.Error("the server has stopped without a snapshot")
	}
}

// removeAtomically removes a file or a folder in one step. os.RemoveAll would fail if the server added a spare file in the meantime.
func removeAtomically(t *testing.T, name string) {
	t.Helper()
	require.NoError(t, os.Rename(name, filepath.Join(t.TempDir(), "taken")))
}

// createRandom creates znodes that each fill most of a small segment, although the log compresses them.
func createRandom(t *testing.T, c *cluster, prefix string, znodes int) {
	t.Helper()
	c.awaitServing()
	session := c.dialServer(0)
	defer session.Close(t.Context())
	for i := range znodes {
		data := make([]byte, 3000)
		_, _ = rand.Read(data)
		_, err := session.Create(t.Context(), fmt.Sprint(prefix, i), data, client.CreateOptions{})
		require.NoError(t, err)
	}
}
