//go:build linux

package elections

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// outOfTime is what a server logs if it stops with unanswered requests.
const outOfTime = "stopping before all clients have their answers"

// TestDrainEnds stops a leader with a write that cannot be answered. It gives up by itself, or earlier at a second signal.
func TestDrainEnds(t *testing.T) {
	t.Parallel()
	for name, again := range map[string]bool{"by itself": false, "at a second signal": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := processes.NewWith(t, 2, "[timing]\nfollow_timeout = \"9s\"\nquorum_timeout = \"8s\"\n")
			leader := cluster.AwaitLeader()
			nc, err := net.Dial("tcp", leader.Client)
			require.NoError(t, err)
			defer nc.Close()
			_ = nc.SetDeadline(time.Now().Add(time.Minute))
			conn := rawclient.New(nc, rawclient.BufferMin)
			_, err = conn.Connect(&wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)})
			require.NoError(t, err)
			cluster.Followers()[0].Signal(syscall.SIGSTOP)
			processes.Eventually(t, "a write waits", func() bool {
				_, err := conn.Write(rawclient.AppendRequest(nil, 1, wire.OpSetData, &wire.SetDataRequest{Path: []byte("/"), Version: -1}))
				return err == nil && len(processes.Status(leader.Client, "Outstanding")) > 1
			})
			leader.Signal(syscall.SIGTERM)
			processes.Eventually(t, "the server ends", func() bool {
				if again {
					leader.Signal(syscall.SIGTERM)
				}
				return leader.Ended()
			})
			if strings.Contains(leader.ReadLog(), outOfTime) == again {
				t.Errorf("the log has %q: %v", outOfTime, again)
			}
		})
	}
}
