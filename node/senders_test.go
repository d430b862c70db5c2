package node

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestSendersKeepTheOrder lets many clients watch, change and read one znode. Each must get its replies in order, and the event of a
// change before any reply that shows it. A server has several senders only with four processors or more, so CI sets GOMAXPROCS.
func TestSendersKeepTheOrder(t *testing.T) {
	t.Parallel()
	const clients, requests = 40, 60
	c := newCluster(t, 1, allowPatientSessions)
	c.awaitServing()
	root := []byte("/")
	var conns []*rawClient
	for range clients {
		conn := dialRaw(t, c.opts[0].ClientAddress)
		require.NoError(t, conn.nc.SetDeadline(time.Now().Add(patientMs*time.Millisecond)))
		_, ok := conn.connect(wire.ConnectRequest{TimeoutMs: patientMs})
		require.True(t, ok)
		_, err := conn.nc.Write(rawclient.AppendRequest(nil, 1, wire.OpAddWatch, &wire.PathModeRequest{Path: root}))
		require.NoError(t, err)
		_, _, err = conn.nc.Reply()
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	for xid := int32(2); xid < requests; xid += 2 {
		out := rawclient.AppendRequest(nil, xid, wire.OpSetData, &wire.SetDataRequest{Path: root, Version: -1})
		out = rawclient.AppendRequest(out, xid+1, wire.OpExists, &wire.PathWatchRequest{Path: root})
		for _, conn := range conns {
			_, err := conn.nc.Write(out)
			require.NoError(t, err)
		}
	}
	for _, conn := range conns {
		var events int32
		for xid := int32(2); xid < requests; {
			h, body, err := conn.nc.Reply()
			require.NoError(t, err)
			if h.Xid == wire.XidEvent {
				events++
				continue
			}
			require.Equal(t, xid, h.Xid)
			require.Equal(t, wire.OK, h.Err)
			var stat wire.Stat
			r := wire.NewReader(body)
			stat.Decode(&r)
			require.Positive(t, stat.Version)
			require.GreaterOrEqual(t, events, stat.Version)
			xid++
		}
	}
}
