package peer

import (
	"context"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
)

// If a leader closed both directions at once, the follower's next write would reset the connection, and the follower would drop
// what it has not read yet.
func TestHandOverReachesABusyFollower(t *testing.T) {
	certs := newCertificates(t)
	for name, c := range map[string]struct{ encrypted, unified bool }{
		"plain":                   {},
		"TLS":                     {encrypted: true},
		"plain on a unified port": {unified: true},
		"TLS on a unified port":   {encrypted: true, unified: true},
	} {
		t.Run(name, func(t *testing.T) {
			follower, leader, toLeader, toFollower := linked(t, func(follower, leader *Options) {
				leader.closeTimeout = time.Hour // only the follower may end the link
				if c.encrypted || c.unified {
					leader.LeaderListener = certs.Listener(leader.LeaderListener, c.unified)
				}
				if c.encrypted {
					follower.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
						return certs.Dial(context.WithoutCancel(ctx), network, address)
					}
				}
			})
			leader.Send(toFollower, []zab.Message{
				{Kind: zab.Proposal, Runs: [][]byte{make([]byte, 4<<20)}},
				{Kind: zab.HandOver},
			})
			leader.CloseLink(toFollower)
			for len(follower.downs) == 0 {
				follower.SendNow(toLeader, []zab.Message{{Kind: zab.Pong}})
				runtime.Gosched()
			}
			require.Len(t, follower.messages, 2)
			require.Equal(t, zab.Proposal, (<-follower.messages).Kind)
			require.Equal(t, zab.HandOver, (<-follower.messages).Kind)
		})
	}
}
