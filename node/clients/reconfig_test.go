package clients

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// refuseReconfig plays the leader: it replaces the body of the first submitted transaction, and applies it.
func (srv *server) refuseReconfig(body []byte) {
	srv.t.Helper()
	encoded, later, _ := tree.CutFramed(srv.submits)
	var txn tree.Transaction
	require.NoError(srv.t, tree.DecodeTransaction(encoded, &txn))
	require.Equal(srv.t, joinRequest(), txn.Body)
	txn.Body = body
	srv.submits = append(tree.AppendFramed(nil, &txn), later...)
	srv.apply(1)
}

func joinRequest() []byte {
	return (&wire.ReconfigRequest{Joining: []byte("server.2=b:1:2;3"), ConfigID: -1}).Append(nil)
}

func sendReconfig(t *testing.T) (*server, *peer) {
	srv := newServer(t, func(o *Options) { o.Reconfig = true })
	client := srv.connected()
	client.write(1, wire.OpReconfig, joinRequest())
	client.step()
	return srv, client
}

func TestPrematureReconfigIsRepeated(t *testing.T) {
	srv, client := sendReconfig(t)
	srv.refuseReconfig(tree.PrematureReconfig())
	client.write(2, wire.OpCreate, create("/later", 0))
	client.write(wire.XidPing, wire.OpPing, nil)
	other := srv.connected()
	other.write(1, wire.OpCreate, create("/other", 0))
	srv.settle()
	require.Equal(t, []string{"-2:0"}, client.replies())
	require.Equal(t, []string{"1:0"}, other.replies())
	require.False(t, srv.service.znodeExists([]byte("/later")), "the client's next write must not overtake")

	srv.service.SweepTimeouts(time.Second)
	srv.service.SweepTimeouts(time.Second)
	srv.refuseReconfig(tree.PrematureReconfig())
	require.Empty(t, srv.submits, "only one attempt is in flight")

	srv.service.SweepTimeouts(time.Second)
	srv.refuseReconfig(wire.AppendInt(nil, int32(wire.ErrNewConfigNoQuorum)))
	srv.settle()
	require.Equal(t, []string{"1:-13", "2:0"}, client.replies())
}

func TestPrematureReconfigFails(t *testing.T) {
	t.Run("after a long time", func(t *testing.T) {
		srv, client := sendReconfig(t)
		srv.now += reconfigWaitMax
		srv.refuseReconfig(tree.PrematureReconfig())
		require.Equal(t, []string{"1:-13"}, client.replies())
	})
	t.Run("if a later write is in flight", func(t *testing.T) {
		srv, client := sendReconfig(t)
		client.write(2, wire.OpCreate, create("/later", 0))
		client.step()
		srv.refuseReconfig(tree.PrematureReconfig())
		srv.settle()
		require.Equal(t, []string{"1:-13", "2:0"}, client.replies())
	})
}
