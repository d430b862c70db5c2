package shell

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// recordingWatcher returns a recursive watcher of a new server that has the znode /a, and the paths that it reports.
func recordingWatcher(t *testing.T, path string) (*watcher, *[]string) {
	sh := newShell(&cluster.Environment{Stdout: io.Discard, Stderr: io.Discard, Cluster: &cluster.Flags{}})
	sh.timeout, sh.sessionTimeout = time.Minute, 40*time.Second
	var err error
	sh.cluster, err = sh.flags.Find(embedded.Start(t))
	require.NoError(t, err)
	require.NoError(t, sh.connect(t.Context()))
	t.Cleanup(sh.disconnect)
	_, err = sh.client.Create(t.Context(), "/a", nil, client.CreateOptions{})
	require.NoError(t, err)
	var shown []string
	w := &watcher{sh: sh, path: path, recursive: true, nodes: map[string]nodeState{}, denied: map[string]bool{}}
	w.report = func(c change) error {
		shown = append(shown, c.Path)
		return nil
	}
	return w, &shown
}

func TestWatchTellsTwoHistoriesWithTheSameZxidsApart(t *testing.T) {
	w, shown := recordingWatcher(t, "/a")
	require.NoError(t, w.resync(t.Context()))
	stat, err := w.sh.client.Set(t.Context(), "/a", []byte("blue"), -1)
	require.NoError(t, err)
	require.NoError(t, w.showEvents(t.Context(), []client.Event{{Type: client.EventDataChanged, Path: "/a", Zxid: stat.Mzxid}}))
	require.NoError(t, w.resync(t.Context()))
	require.Len(t, *shown, 2, "the creation and the change, each once")

	beforeReset := w.nodes["/a"]
	beforeReset.mtime--
	w.nodes["/a"] = beforeReset
	require.NoError(t, w.resync(t.Context()))
	assert.Len(t, *shown, 3)
}

func TestWatchOfTheRootLeavesOutTheServersZnodes(t *testing.T) {
	w, shown := recordingWatcher(t, "/")
	require.NoError(t, w.resync(t.Context()))
	require.NoError(t, w.showEvents(t.Context(), []client.Event{{Type: client.EventDataChanged, Path: "/zookeeper/config"}}))
	assert.Equal(t, []string{"/", "/a"}, *shown)

	w, shown = recordingWatcher(t, "/zookeeper")
	require.NoError(t, w.resync(t.Context()))
	assert.Contains(t, *shown, "/zookeeper/config")
}
