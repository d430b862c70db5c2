package balancer_test

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/operate/balancer"
	"github.com/zabkeeper/zabkeeper/wire"
)

// threeOf returns the servers of a cluster.
func threeOf(t *testing.T, cluster string) []*fake {
	all := []*fake{newFake(t, 1, "leader"), newFake(t, 2, "follower"), newFake(t, 3, "follower")}
	for _, f := range all {
		setCluster(f, cluster, all...)
	}
	return all
}

func withTable(_ *testing.T, all []*fake) balancer.Options {
	o := options(all[0].row, all[1].row, all[2].row)
	o.Expected = len(all)
	return o
}

func withFirstAddress(t *testing.T, all []*fake) balancer.Options {
	o := options()
	o.Follow = true
	o.Expected = len(all)
	require.NoError(t, o.Discover(t.Context(), []string{all[0].row.Address}))
	return o
}

// openSession returns the connection of a client that never reconnects.
func openSession(t *testing.T, address string) net.Conn {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(30*time.Second)))
	request := wire.ConnectRequest{TimeoutMs: 600_000, Password: make([]byte, 16)}
	_, err = conn.Write(wire.AppendBuffer(nil, request.Append(nil)))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 1))
	require.NoError(t, err)
	return conn
}

func awaitHangUp(t *testing.T, conn net.Conn) {
	t.Helper()
	_, err := io.Copy(io.Discard, conn)
	require.NoError(t, err, "the client is still connected")
}

func TestServerOfAnotherClusterLosesItsClients(t *testing.T) {
	for name, optionsFor := range map[string]func(*testing.T, []*fake) balancer.Options{
		"--nodes":  withTable,
		"--server": withFirstAddress,
	} {
		t.Run(name, func(t *testing.T) {
			all := threeOf(t, "own")
			b, address := start(t, optionsFor(t, all))
			require.NoError(t, b.Drain(t.Context(), 1))
			require.NoError(t, b.Drain(t.Context(), 3))
			conn := openSession(t, address)
			setCluster(all[1], "other", all[1])
			awaitHangUp(t, conn)
			awaitState(t, b, 2, "refused")
		})
	}
}

func TestChangeOfTheClusterDisconnectsAllAndKeepsDrains(t *testing.T) {
	for name, optionsFor := range map[string]func(*testing.T, []*fake) balancer.Options{
		"--nodes":  withTable,
		"--server": withFirstAddress,
	} {
		t.Run(name, func(t *testing.T) {
			all := threeOf(t, "lost")
			b, address := start(t, optionsFor(t, all))
			require.NoError(t, b.Drain(t.Context(), 1))
			require.NoError(t, b.Drain(t.Context(), 2))
			conn := openSession(t, address)
			require.NoError(t, b.Undrain(1))
			all[2].Word("srvr", "not serving")
			setCluster(all[0], "restored", all...)
			setCluster(all[1], "restored", all...)
			awaitHangUp(t, conn)
			awaitState(t, b, 1, "up")
			awaitState(t, b, 2, "drained")
		})
	}
}

func TestClusterAtTheGivenAddressWinsWhenItIsBack(t *testing.T) {
	all := threeOf(t, "named")
	b, address := start(t, withFirstAddress(t, all))
	all[0].Word("self", `{"number":7}`)
	for _, f := range all[1:] {
		setCluster(f, "other", all[1:]...)
	}
	awaitState(t, b, 1, "")
	awaitState(t, b, 2, "up")
	conn := openSession(t, address)
	setCluster(all[0], "named", all...)
	awaitState(t, b, 1, "up")
	awaitState(t, b, 2, "refused")
	awaitHangUp(t, conn)
}
