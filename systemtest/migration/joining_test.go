package migration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestJoinAHandedOverCluster checks that a server can join a cluster that no longer serves clients. A hand-over that was
// interrupted needs this to continue.
func TestJoinAHandedOverCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	fill(t, connect(t, c.Addresses()...), 500)
	operator := dial(t, client.Options{Servers: c.Addresses(), ReadOnly: true})
	_, err := operator.Mirror(t.Context(), &wire.MirrorRequest{Step: wire.MirrorHandOver})
	require.NoError(t, err)
	t.Log(run(t, "backup", "create", t.TempDir(), c.Addresses()[0]))
}

// TestLeadRefusesACopy checks that ZooKeeper servers cannot follow a cluster that follows another ensemble itself.
func TestLeadRefusesACopy(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t)
	operator := dial(t, client.Options{Servers: cluster.Addresses(), ReadOnly: true})
	begun, err := operator.Mirror(t.Context(), &wire.MirrorRequest{Step: wire.MirrorBegin})
	require.NoError(t, err)
	processes.Eventually(t, "the copy has begun", func() bool { // the servers close all connections first
		_, err := operator.Mirror(t.Context(), &wire.MirrorRequest{Step: wire.MirrorClear, Copy: begun.Zxid})
		return err == nil
	})
	file := filepath.Join(t.TempDir(), "ensemble")
	require.NoError(t, os.WriteFile(file, []byte("server.1=127.0.0.2:1:2;3"), 0o600))
	ports := processes.FreePorts(t, 2)
	out, err := processes.Run("lead", "--at", fmt.Sprintf("127.0.0.1:%d:%d", ports[0], ports[1]), file, cluster.Addresses()[0])
	if err == nil || !strings.Contains(err.Error()+out, "copy of another") {
		t.Errorf("got %q, %v; want a refusal", out, err)
	}
}
