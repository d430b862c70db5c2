package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
)

// TestChosenPortsDiffer asks for one port three times, because the system offers a free port twice only by chance.
func TestChosenPortsDiffer(t *testing.T) {
	own := config.Row{Host: "127.0.0.1"}
	require.NoError(t, choosePorts(&own, []int{0, 0, 0}, false))
	free := int(own.ServerPort)
	require.NoError(t, choosePorts(&own, []int{free, free, free}, false))
	if own.ServerPort == own.LeaderPort || own.ServerPort == own.ClientPort || own.LeaderPort == own.ClientPort {
		t.Errorf("got the ports %d, %d and %d", own.ServerPort, own.LeaderPort, own.ClientPort)
	}
}
