package node

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestWritesAfterSync sends syncs, writes and reads in one segment. A write may be committed before an
// earlier sync is confirmed. It must still wait for its turn, and the reads in between must not see it.
func TestWritesAfterSync(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	conn := dialRaw(t, c.opts[0].ClientAddress)
	if _, ok := conn.connect(wire.ConnectRequest{TimeoutMs: 30000}); !ok {
		t.Fatal("the server has closed the connection")
	}

	const rounds = 50
	var out []byte
	var want []wire.ErrorCode
	add := func(op wire.OpCode, body rawclient.Record, code wire.ErrorCode) {
		out = rawclient.AppendRequest(out, int32(len(want)+1), op, body)
		want = append(want, code)
	}
	for i := range rounds {
		path := []byte(fmt.Sprintf("/n%d", i))
		create := wire.CreateRequest{Path: path, ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
		exists, sync := wire.PathWatchRequest{Path: path}, wire.PathRequest{Path: path}
		remove := wire.PathVersionRequest{Path: path, Version: 0}
		add(wire.OpSync, &sync, wire.OK)
		add(wire.OpExists, &exists, wire.ErrNoNode)
		add(wire.OpCreate, &create, wire.OK)
		add(wire.OpExists, &exists, wire.OK)
		add(wire.OpSync, &sync, wire.OK)
		add(wire.OpExists, &exists, wire.OK)
		add(wire.OpDelete, &remove, wire.OK)
		add(wire.OpDelete, &remove, wire.ErrNoNode)
		add(wire.OpExists, &exists, wire.ErrNoNode)
	}
	_, err := conn.nc.Write(out)
	require.NoError(t, err)
	for i, code := range want {
		h, _, err := conn.nc.Reply()
		require.NoError(t, err)
		if h.Xid != int32(i+1) || h.Err != code {
			t.Fatalf("reply %d: got xid %d, %v; want %v", i+1, h.Xid, h.Err, code)
		}
	}
}
