package peer

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestTrials: server 1 leads, and server 2 tries the leader_port of server 3.
func TestTrials(t *testing.T) {
	t.Parallel()
	s, certs := cluster(t, 3), newCertificates(t)
	target := s[2].opt.LeaderListener.Addr().String()
	var toLose atomic.Int32
	for _, each := range s {
		o := &each.opt
		o.Login = loginWith("pw")
		o.ServerListener = certs.Listener(o.ServerListener, false)
		o.LeaderListener = certs.Listener(o.LeaderListener, false)
		o.Answer = func(context.Context, zxid.ServerID, []byte) []byte { return nil }
		o.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == target && toLose.Add(-1) >= 0 {
				return nil, &net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}
			}
			return certs.Dial(t.Context(), network, address)
		}
		each.start(t)
	}
	leader, follower, candidate := s[0], s[1], s[2]
	leader.await(2, true)
	follower.await(1, true)
	candidate.await(2, true)

	toLose.Store(2)
	require.Empty(t, leader.AskFollowerToProbe(2, 3), "a server dials only for its leader")
	follower.Dial(1)
	<-follower.ups
	timedOut := "at " + target + ": the TCP connection timed out"
	require.Equal(t, timedOut, leader.AskFollowerToProbe(2, 3))
	answer, err := leader.Request(t.Context(), 2, []byte("try leader_port 3"))
	require.NoError(t, err)
	require.Equal(t, "tried: ", string(answer), "released servers use these words")
	toLose.Store(1)
	require.Empty(t, leader.AskFollowerToProbe(2, 3), "one attempt may get lost")
	require.Empty(t, leader.AskFollowerToProbe(7, 3), "a server that cannot be asked counts as good")
	require.Empty(t, candidate.ups)
	require.Zero(t, candidate.Counters.HellosRefused.Load())
	require.Empty(t, follower.DescribeFailedDials())

	toLose.Store(1)
	follower.Dial(3)
	<-follower.failed
	require.Equal(t, []string{"cannot connect to the leader_port of server 3 " + timedOut}, follower.DescribeFailedDials())
	follower.Dial(3)
	<-follower.ups
	require.Empty(t, follower.DescribeFailedDials())
}
