package subtree_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestRehearsalOfARestoreHasCountersAndQuotas(t *testing.T) {
	f := start(t)
	f.create("/app/extra", "12345", client.ModePersistent)
	f.create("/zookeeper/quota/app/zookeeper_stats", "", client.ModePersistent)
	f.create("/zookeeper/quota/app/zookeeper_limits", "countHardLimit=3;byteHardLimit=5", client.ModePersistent)
	rehearse := func(data string) (subtree.Outlook, error) {
		saved, err := subtree.Save(func(yield func(*wire.MirrorNode) bool) {
			for _, n := range []wire.MirrorNode{node("/", "", 0), node("/app", "", 0), node("/app/q", data, 40)} {
				n.ACL = wire.NewACLs(wire.WorldAnyone(wire.PermAll))
				yield(&n)
			}
		}, "/app")
		require.NoError(t, err)
		return saved.Rehearse(t.Context(), f.zk, func(subtree.Action, string) {})
	}
	before := f.export("/app")
	outlook, err := rehearse("1234")
	require.NoError(t, err)
	require.Equal(t, []subtree.CounterRaise{{Path: "/app/q", Steps: 40}}, outlook.Counters)
	require.Equal(t, []string{"the changes fit into the quota of /app, which would have 2 of 3 nodes and 4 of 5 bytes"}, outlook.Quotas)
	_, err = rehearse("123456")
	require.ErrorIs(t, err, client.ErrQuotaExceeded)
	require.Equal(t, before, f.export("/app"))
}
