package node

import (
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"
)

// An event reveals that a znode exists and has changed, so only clients with READ permission get it.
func TestEventsNeedReadPermission(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	watcher, owner := c.connect(), c.connect()
	watch := func(path string) <-chan zk.Event {
		_, _, events, err := watcher.ExistsW(path)
		require.NoError(t, err)
		return events
	}
	secret, open := watch("/secret"), watch("/open")
	_, err := owner.Create("/secret", nil, 0, zk.DigestACL(zk.PermAll, "u", "p"))
	require.NoError(t, err)
	_, err = owner.Create("/open", nil, 0, zk.WorldACL(zk.PermAll))
	require.NoError(t, err)
	<-open // events come in the order of the changes
	select {
	case e := <-secret:
		t.Errorf("a client without permission got %+v", e)
	default:
	}
}
