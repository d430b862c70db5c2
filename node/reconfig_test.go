package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

func reconfigurable(o *Options) {
	o.Reconfig, o.Operators = replica.Reconfig{Enabled: true}, loopback
}

func reconfig(t *testing.T, session *client.Client, r client.Reconfig) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	text, _, err := session.Reconfig(ctx, r)
	return text, err
}

func (c *cluster) leaderIndex() int {
	for i, n := range c.nodes {
		if n != nil && n.engine.Role().Mode == "leader" {
			return i
		}
	}
	return -1
}

// TestReconfigIsRefused checks the errors of invalid reconfigurations in their order.
func TestReconfigIsRefused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, reconfigurable)
	c.awaitServing()
	session := c.dial(client.Options{})
	row := func(n int) string {
		return fmt.Sprintf("server.%d=127.0.0.1:%d:%d;%d", n, 7000+3*n, 7001+3*n, 7002+3*n)
	}
	for name, r := range map[string]struct {
		change client.Reconfig
		want   error
	}{
		"another version":         {client.Reconfig{Leaving: []string{"3"}, IfConfig: 5}, client.ErrBadVersion},
		"no line":                 {client.Reconfig{Joining: []string{"server.4"}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"no number":               {client.Reconfig{Leaving: []string{"x"}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"no server is left":       {client.Reconfig{Leaving: []string{"1", "2", "3"}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"observers alone":         {client.Reconfig{Members: []string{"server.4=127.0.0.1:7000:7001:observer"}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"the same address twice":  {client.Reconfig{Joining: []string{row(4), strings.Replace(row(4), "server.4", "server.5", 1)}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"the same number twice":   {client.Reconfig{Joining: []string{row(4), strings.Replace(row(5), "server.5", "server.4", 1)}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"the number 0":            {client.Reconfig{Joining: []string{strings.Replace(row(4), "server.4", "server.0", 1)}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"two addresses":           {client.Reconfig{Joining: []string{"server.4=127.0.0.1:7012:7013|127.0.0.1:7015:7016;7014"}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"a list and a change":     {client.Reconfig{Joining: []string{row(4)}, Members: []string{row(5)}, IfConfig: client.AnyConfig}, client.ErrBadArguments},
		"servers that do not run": {client.Reconfig{Joining: []string{row(4), row(5), row(6), row(7)}, IfConfig: client.AnyConfig}, client.ErrNewConfigNoQuorum},
	} {
		if _, err := reconfig(t, session, r.change); !errors.Is(err, r.want) {
			t.Errorf("%s: got %v, want %v", name, err, r.want)
		}
	}
	_, stat, err := session.GetConfig(t.Context())
	require.NoError(t, err)
	text, err := reconfig(t, session, client.Reconfig{Leaving: []string{"9"}, IfConfig: stat.Mzxid})
	if err != nil || !strings.Contains(text, "server.3=") {
		t.Errorf("an empty change with the right version: %q, %v", text, err)
	}
}

// TestReconfigNeedsPermission: clients that are not operators need WRITE permission on /zookeeper/config,
// which the super user has.
func TestReconfigNeedsPermission(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, reconfigurable, func(o *Options) {
		o.Operators = nil
		o.Auth.SuperDigest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=" // super:test
	})
	c.awaitServing()
	leader := c.leaderIndex()
	session := c.dialServer(leader)
	third := fmt.Sprint((leader+1)%3 + 1)
	if _, err := reconfig(t, session, client.Reconfig{Leaving: []string{third}, IfConfig: client.AnyConfig}); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("got %v, want no permission", err)
	}
	require.NoError(t, session.AddAuth(t.Context(), "digest", []byte("super:test")))
	_, _, changed, err := session.GetConfigW(t.Context())
	require.NoError(t, err)
	if text, err := reconfig(t, session, client.Reconfig{Leaving: []string{third}, IfConfig: client.AnyConfig}); err != nil || strings.Contains(text, "server."+third+"=") {
		t.Errorf("as super user: %q, %v", text, err)
	}
	if e := <-changed; e.Type != client.EventDataChanged {
		t.Errorf("the watch: got %v", e)
	}
}

func TestReconfigDisabledOrStandalone(t *testing.T) {
	t.Parallel()
	off := newCluster(t, 3)
	off.awaitServing()
	if _, err := reconfig(t, off.dial(client.Options{}), client.Reconfig{Leaving: []string{"3"}, IfConfig: client.AnyConfig}); !errors.Is(err, client.ErrReconfigDisabled) {
		t.Errorf("disabled: got %v", err)
	}
	alone := newCluster(t, 1, reconfigurable, func(o *Options) {
		o.Members = []engine.Member{{ID: 1, Voter: true}}
	})
	alone.awaitServing()
	if _, err := reconfig(t, alone.dial(client.Options{}), client.Reconfig{Leaving: []string{"1"}, IfConfig: client.AnyConfig}); !errors.Is(err, wire.ErrUnimplemented) {
		t.Errorf("a standalone server: got %v", err)
	}
}

// TestRemovedServerClosesItsClients: after the reply to the reconfig, the clients of the removed server move
// to another one, even if it was the leader.
func TestRemovedServerClosesItsClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, reconfigurable, func(o *Options) { o.HTTPAddress = "127.0.0.1:0" })
	c.awaitServing()
	leader := c.leaderIndex()
	session := c.dialServer(leader)
	other := c.dial(client.Options{})
	text, err := reconfig(t, session, client.Reconfig{Leaving: []string{fmt.Sprint(leader + 1)}, IfConfig: client.AnyConfig})
	if err != nil && !errors.Is(err, client.ErrConnectionLoss) || err == nil && strings.Contains(text, fmt.Sprintf("server.%d=", leader+1)) {
		t.Fatalf("got %q, %v", text, err)
	}
	processes.Eventually(t, "the removed leader serves no client", func() bool { return !c.nodes[leader].ServesReadWrite() })
	processes.Eventually(t, "a client that knows all servers writes", func() bool {
		_, err := other.Create(t.Context(), "/after", nil, client.CreateOptions{})
		return err == nil || errors.Is(err, client.ErrNodeExists)
	})
	if l := c.leaderIndex(); l == leader || l < 0 {
		t.Errorf("server %d is leader", l+1)
	}
	processes.Eventually(t, "/readyz says why", func() bool {
		code, why := fetch(t, c.nodes[leader], "/readyz")
		return code == 503 && strings.Contains(why, "not a member")
	})
	// It can join again with its data.
	row := new(c.opts[leader].OwnMember()).ToZabMember().Address
	back := fmt.Sprintf("server.%d=%s", leader+1, row)
	processes.Eventually(t, "the server is a member again", func() bool {
		_, err := reconfig(t, other, client.Reconfig{Joining: []string{back}, IfConfig: client.AnyConfig})
		return err == nil
	})
	processes.Eventually(t, "it serves again", func() bool { return c.nodes[leader].ServesReadWrite() })
}

// TestObserverIsPromotedAndDemoted: a joined server can serve without a vote, get one, and lose it again.
func TestObserverIsPromotedAndDemoted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, reconfigurable, withExtendedTypes)
	c.awaitServing()
	c.start(c.addJoiningServer(c.invite()))
	c.awaitServing()
	session := c.dialServer(3) // it forwards writes to the leader
	line := c.opts[3].Joining.ServerLine()
	observer := strings.Replace(line, "participant", "observer", 1)
	for _, step := range []struct{ line, mode string }{{observer, "observer"}, {line, "follower"}, {observer, "observer"}, {line, "follower"}} {
		text, err := reconfig(t, session, client.Reconfig{Joining: []string{step.line}, IfConfig: client.AnyConfig})
		if err != nil || !strings.Contains(text, step.line) {
			t.Fatalf("%s: %q, %v", step.mode, text, err)
		}
		processes.Eventually(t, "server 4 is "+step.mode, func() bool { return c.nodes[3].engine.Role().Mode == step.mode })
	}
	// It votes: with two of the four servers stopped, the rest has a majority only because of it.
	leader := c.leaderIndex()
	for i := range 3 {
		if i != leader {
			c.stop(i)
			break
		}
	}
	processes.Eventually(t, "three of four take a write", func() bool {
		_, err := session.Create(t.Context(), "/voted", nil, client.CreateOptions{})
		return err == nil || errors.Is(err, client.ErrNodeExists)
	})
}
