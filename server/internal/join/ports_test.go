package join

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
)

// TestChosenPortsDiffer asks for one port three times, because the system offers a free port twice only by chance.
func TestChosenPortsDiffer(t *testing.T) {
	own := config.Row{Host: "127.0.0.1"}
	require.NoError(t, choosePorts(&own, own.Host, []int{0, 0, 0}, false))
	free := int(own.ElectionPort)
	require.NoError(t, choosePorts(&own, own.Host, []int{free, free, free}, false))
	if own.ElectionPort == own.LeaderPort || own.ElectionPort == own.ClientPort || own.LeaderPort == own.ClientPort {
		t.Errorf("got the ports %d, %d and %d", own.ElectionPort, own.LeaderPort, own.ClientPort)
	}
}

func TestAdviceForJoiningBehindNAT(t *testing.T) {
	err := Request{Host: "192.0.2.1"}.chooseAddress(t.Context(), new(remote.Self), new(config.Row))
	require.Error(t, err)
	require.Contains(t, wording.Explain(err), "#behind-nat")
}
