package source

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

// clusterAt is a cluster that is only asked four-letter words.
type clusterAt struct {
	remote.Cluster
	address string
}

func (c clusterAt) Addresses() []string { return []string{c.address} }
func (clusterAt) Asker() remote.Asker   { return remote.Asker{Timeout: remote.AskTime} }

func TestTellsAReplacementFromAnOutage(t *testing.T) {
	server := clienttest.New()
	address, stop, err := server.Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	for self, want := range map[string]error{
		`{"members":["server.1=a:1:2"],"zxid":"0x1","leader":3}`: nil,
		`{"members":["server.1=a:1:2"],"zxid":"0x1"}`:            errNoLeader,
		`{"members":["server.1=a:1:2"]}`:                         errReplacing,
	} {
		server.Word("self", self)
		require.ErrorIs(t, checkHasLeader(t.Context(), clusterAt{address: address}), want, self)
	}
}
