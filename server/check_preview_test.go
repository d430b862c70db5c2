package server

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
)

func TestPreviewKnowsWhenTooFewStay(t *testing.T) {
	table, err := config.ParseTable("nodes.txt", []byte("1 a 1 2 3\n2 b 1 2 3\n"))
	require.NoError(t, err)
	for name, test := range map[string]struct {
		removed string
		weights map[uint32]uint16
		tooFew  bool
	}{
		"one of three":            {removed: "server.3=c:2:1"},
		"half":                    {removed: "server.3=c:2:1 server.4=d:2:1", tooFew: true},
		"a voter and an observer": {removed: "server.3=c:2:1 server.4=d:2:1:observer"},
		"half of the votes":       {removed: "server.3=c:2:1", weights: map[uint32]uint16{3: 2}, tooFew: true},
	} {
		var running remote.Self
		running.Members = strings.Fields("server.1=a:2:1 server.2=b:2:1 " + test.removed)
		running.Weights = test.weights
		require.Equal(t, test.tooFew, strings.Contains(PreviewMembershipChange(table, &running).Error(), "node remove"), name)
	}
}
