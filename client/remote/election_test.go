package remote

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestHandoverSucceedsOnlyIfTheChosenServerLeads(t *testing.T) {
	const chosen = 3
	for _, winner := range []uint32{chosen, 2} {
		status := wire.ServerStatus{Number: 1, Mode: "follower", Leader: 2, Epoch: 1, Serving: true}
		asker := Asker{Timeout: time.Minute, Dial: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			reply := status
			go func() {
				defer far.Close()
				_, _ = io.ReadFull(far, make([]byte, len("self")))
				_ = json.NewEncoder(far).Encode(reply)
			}()
			return near, nil
		}}
		elect := func(context.Context, string, string) (string, error) {
			status.Leader, status.Epoch = winner, 2
			return "", nil
		}
		_, err := asker.Elect(t.Context(), elect, &Self{status, "127.0.0.1:2181"}, chosen)
		require.Equal(t, winner == chosen, err == nil, "server %d has won: %v", winner, err)
	}
}
