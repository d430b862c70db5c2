package node

import (
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
)

// The leader removes a container after its last child and a TTL node after its time, with the usual events.
// It keeps a container that never had a child.
func TestReaping(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) {
		o.Reaping = replica.ReaperOptions{Interval: 20, PerMinute: 1_000_000}
		o.Settings = tree.SettingExtendedTypes
	})
	c.awaitServing()
	conn := c.connect()
	acl := zk.WorldACL(zk.PermAll)
	must := func(_ string, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	must(conn.CreateContainer("/used", nil, zk.FlagContainer, acl))
	must(conn.CreateContainer("/unused", nil, zk.FlagContainer, acl))
	must(conn.Create("/used/child", nil, 0, acl))
	must(conn.CreateTTL("/mortal", nil, zk.FlagTTL, acl, 50*time.Millisecond))
	_, _, gone, err := conn.ExistsW("/used")
	must("", err)
	must("", conn.Delete("/used/child", -1))
	if e := <-gone; e.Type != zk.EventNodeDeleted {
		t.Errorf("event %v, want deleted", e.Type)
	}
	processes.Eventually(t, "the TTL node is gone", func() bool {
		there, _, err := conn.Exists("/mortal")
		return err == nil && !there
	})
	if there, _, err := conn.Exists("/unused"); !there || err != nil {
		t.Errorf("a container that never had a child: exists %v, %v", there, err)
	}
}
