package join

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestServersJoinAtOnce: each invitation reserves a number of its own.
func TestServersJoinAtOnce(t *testing.T) {
	c := clusterAt{embedded.Start(t)}
	numbers := make([]uint32, 4)
	var all sync.WaitGroup
	for i := range numbers {
		all.Go(func() {
			token, err := CreateToken(t.Context(), c, time.Minute)
			if err == nil {
				numbers[i], err = lookUpInvitation(t.Context(), c, token)
			}
			assert.NoError(t, err)
		})
	}
	all.Wait()
	taken := map[uint32]bool{0: true}
	for _, n := range numbers {
		if taken[n] {
			t.Errorf("got the numbers %d, want each only once, and not 0", numbers)
		}
		taken[n] = true
	}
}

// TestInviteDuringFailures loses the connection before and after each znode is created.
func TestInviteDuringFailures(t *testing.T) {
	s := clienttest.New()
	address, stop, err := s.Listen()
	require.NoError(t, err)
	defer stop()
	s.Word("self", `{"number":1,"members":["server.1=h:1:2:participant;h:3"]}`)
	actions := []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter}
	var numbers, invitations atomic.Int32
	s.Decide(func(r clienttest.Request) clienttest.Action {
		if r.Op != wire.OpCreateTTL {
			return clienttest.Answer
		}
		creates := &invitations
		if strings.HasPrefix(r.Path, numberPath) {
			creates = &numbers
		}
		if n := creates.Add(1); int(n) <= len(actions) {
			return actions[n-1]
		}
		return clienttest.Answer
	})
	c := clusterAt{address}
	token, err := CreateToken(t.Context(), c, time.Minute)
	require.NoError(t, err)
	if _, ok := s.Data(token.InvitationPath()); !ok {
		t.Error("there is no invitation")
	}
}

type clusterAt []string

func (c clusterAt) Addresses() []string { return c }

func (c clusterAt) Asker() remote.Asker { return remote.Asker{Timeout: remote.AskTime} }

func (c clusterAt) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}
