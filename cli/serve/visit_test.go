package serve

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// TestVisit checks that the permission to follow ends with the program that needs it.
func TestVisit(t *testing.T) {
	c, err := new(cluster.Flags).Find(embedded.Start(t))
	if err != nil {
		t.Fatal(err)
	}
	k, err := c.Dial(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close(k)
	invitations := func() int {
		names, err := k.Children(t.Context(), "/zookeeper/config")
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	v, err := Flags{}.startVisit(t.Context(), c)
	if n := invitations(); err != nil || v.token == "" || n != 1 { // and no reserved number
		t.Errorf("there are %d znodes for the token %q, %v", n, v.token, err)
	}
	if v.end(); invitations() != 0 {
		t.Error("the permission has stayed")
	}
}
