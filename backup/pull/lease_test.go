package pull

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestLease checks that the permission to copy ends with the program that needs it.
func TestLease(t *testing.T) {
	c := clusterAt{embedded.Start(t)}
	session := processes.Connect(t, client.Options{Servers: c})
	invitations := func() int {
		names, err := session.Children(t.Context(), "/zookeeper/config")
		require.NoError(t, err)
		return len(names)
	}
	granted := startLease(t.Context(), &memberList{cluster: c})
	if n := invitations(); granted.token == nil || n != 1 { // and no reserved number
		t.Errorf("there are %d znodes for the token %v", n, granted.token)
	}
	if granted.end(); invitations() != 0 {
		t.Error("the permission has stayed")
	}
}
