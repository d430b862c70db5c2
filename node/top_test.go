package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// dialerFrom returns a dialer whose connections the server sees as coming from an address.
func (n *Node) dialerFrom(address string) client.Dialer {
	return func(context.Context, string, string) (net.Conn, error) {
		ours, theirs := net.Pipe()
		n.serveClient(ours, plain, auth.Connection{Address: address}, address+":1234")
		return theirs, nil
	}
}

// openSession opens a session that owns these ephemeral znodes.
func (c *cluster) openSession(o client.Options, login string, ephemerals ...string) *client.Client {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	o.Servers = []string{"127.0.0.1:1"} // the dialer decides
	session, err := client.Dial(ctx, o)
	require.NoError(c.t, err)
	c.t.Cleanup(func() {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = session.Close(ended)
	})
	processes.Eventually(c.t, "the client logs in", func() bool { return session.AddAuth(ctx, "digest", []byte(login+":secret")) == nil })
	for _, path := range ephemerals {
		processes.Eventually(c.t, "a znode is created", func() bool {
			_, err := session.Create(ctx, path, nil, client.CreateOptions{Mode: client.ModeEphemeral, Parents: true})
			return err == nil || errors.Is(err, client.ErrNodeExists)
		})
	}
	return session
}

// askTop repeats a request until these servers, and only these, have a problem.
func (c *cluster) askTop(server int, r top.Request, failing ...uint32) (a *top.Answer) {
	c.t.Helper()
	processes.Eventually(c.t, fmt.Sprintf("all servers but %v answer %s", failing, r.Op), func() bool {
		var err error
		a, err = top.Send(c.t.Context(), c.nodes[server].ConnectInternal(), r)
		c.t.Logf("%+v, %v", a, err)
		return err == nil && !slices.ContainsFunc(a.Servers, func(s top.ServerState) bool { return (s.Problem != "") != slices.Contains(failing, s.ID) })
	})
	return a
}

func rowOf(rows []top.Row, name string) top.Row {
	for _, r := range rows {
		if r.Path == name || r.Address == name {
			return r
		}
	}
	return top.Row{}
}

func TestTopFindsAndStopsClientsOfOtherServers(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 3), t.Context()
	c.awaitServing()
	holder := c.openSession(client.Options{Dialer: c.nodes[1].dialerFrom("10.0.0.7"), SessionTimeout: time.Minute}, "alice", "/locks/a/1", "/locks/a/2")
	watcher := c.openSession(client.Options{Dialer: c.nodes[2].dialerFrom("10.0.0.8"), SessionTimeout: time.Minute}, "bob")
	var r *top.Report
	processes.Eventually(t, "the report has both clients", func() bool {
		for i := range 5 {
			_, _, _, _ = watcher.ExistsW(ctx, fmt.Sprintf("/missing/%d", i))
		}
		r = c.askTop(0, top.Request{Op: top.OpReport}).Report
		a, b := rowOf(r.Clients, "10.0.0.7:1234"), rowOf(r.Clients, "10.0.0.8:1234")
		return a.Ephemerals == 2 && a.Server == 2 && b.Watches == 5 && b.Requests > 0 && slices.Equal(b.Identities, []string{"digest:bob"})
	})
	if locks := rowOf(r.Subtrees, "/locks"); locks.Ephemerals != 2 || locks.Znodes != 4 || rowOf(r.Subtrees, "/missing").Watches != 5 ||
		rowOf(r.Addresses, "10.0.0.8").Sessions != 1 || r.Total.Sessions != 2 {
		t.Errorf("%+v", r)
	}
	owner := top.Request{Op: top.OpOwner, Target: "/locks/a/1"}
	if o := c.askTop(2, owner).Owner; o.Address != "10.0.0.7:1234" || !o.Connected || o.Session != fmt.Sprintf("0x%x", holder.SessionID()) {
		t.Errorf("%+v", o)
	}
	alice, bob := uint64(holder.SessionID()), uint64(watcher.SessionID())
	addresses := top.Request{Op: top.OpAddresses, Sessions: []uint64{alice, bob, 1}}
	require.Equal(t, map[uint64]string{alice: "10.0.0.7:1234", bob: "10.0.0.8:1234"}, c.askTop(2, addresses).Addresses)

	token := c.askTop(0, top.Request{Op: top.OpToken}).Token
	c.askTop(2, top.Request{Op: top.OpReport, Token: token})
	outsider, _ := c.nodes[2].dialerFrom("10.0.0.9")(ctx, "", "")
	if _, err := top.Send(ctx, outsider, top.Request{Op: top.OpReport, Token: token}); !errors.Is(err, top.ErrNotOperator) {
		t.Errorf("a token for the web page counts at a client port: %v", err)
	}

	// Only bob's own server knows his name, because he has written nothing.
	c.askTop(0, top.Request{Op: top.OpSlow, Target: "digest:bob", Rate: 20, ForMs: 3_600_000})
	for range 5 { // a timer must wake the connection
		processes.Eventually(t, "a slowed client gets answers", func() bool { _, _, err := watcher.Get(ctx, "/"); return err == nil })
	}
	if a, err := top.Send(ctx, c.nodes[0].ConnectInternal(), top.Request{Op: top.OpEnd, Target: "digest:bob", TimeoutMs: 60_000}); err != nil || a.Count != 1 {
		t.Fatalf("%+v, %v", a, err)
	}
	processes.Eventually(t, "bob learns of it", func() bool { _, _, err := watcher.Get(ctx, "/"); return errors.Is(err, client.ErrSessionExpired) })

	// Alice's server hangs.
	hangs, release := make(chan struct{}), make(chan struct{})
	go c.nodes[1].WithStateLocked(func(*replica.State) { close(hangs); <-release })
	<-hangs
	unfreeze := sync.OnceFunc(func() { close(release) })
	t.Cleanup(unfreeze)
	r = c.askTop(0, top.Request{Op: top.OpReport, TimeoutMs: 300}, 2).Report
	if a := rowOf(r.Clients, "10.0.0.7"); a.Ephemerals != 2 || !slices.Equal(a.Identities, []string{"digest:alice"}) || len(r.Servers) != 3 {
		t.Errorf("%+v", r)
	}
	owner.TimeoutMs = 300
	if o := c.askTop(0, owner, 2).Owner; o.Address != "10.0.0.7" || o.Connected || o.Problem == "" {
		t.Errorf("%+v", o)
	}
	addresses.TimeoutMs = 300
	require.Equal(t, "10.0.0.7", c.askTop(0, addresses, 2).Addresses[alice])
	unfreeze()

	c.stop(2)
	c.start(2)
	processes.Eventually(t, "a restarted server slows bob too", func() bool { return len(c.nodes[2].clients.Slowdowns()) == 1 })
	c.askTop(2, top.Request{Op: top.OpReport})
	if a, err := top.Send(ctx, c.nodes[2].ConnectInternal(), top.Request{Op: top.OpRelease, Target: "digest:bob", TimeoutMs: 60_000}); err != nil || a.Count != 3 {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestTopAnswersOnlyOperatorsAndMembers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) { o.Auth.SuperDigest = "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=" }) // admin
	c.awaitServing()
	n := c.nodes[0]
	for _, op := range []top.Op{top.OpCheck, top.OpReport, top.OpOwner, top.OpAddresses, top.OpEnd, top.OpSlow, top.OpRelease, top.OpToken} {
		for _, login := range []*top.Login{nil, {Scheme: "digest", Credentials: "super:wrong"}, {Scheme: "super"}, {Scheme: "operator"}, {Scheme: "digest", Credentials: "super:admin"}} {
			nc, _ := n.dialerFrom("10.0.0.9")(t.Context(), "", "")
			_, err := top.Send(t.Context(), nc, top.Request{Op: op, Login: login, Target: "10.0.0.1", Rate: 1, ForMs: 1})
			if super := login != nil && login.Credentials == "super:admin"; errors.Is(err, top.ErrNotOperator) == super {
				t.Errorf("%s as %v: %v", op, login, err)
			}
		}
	}
	if answer := n.top.HandlePeerRequest(t.Context(), 7, nil); !strings.Contains(string(answer), "only members") {
		t.Errorf("an outsider at server_port gets %q", answer)
	}
}

// expiryLines collects the lines about expiries in the logs of all servers.
type expiryLines struct {
	sync.Mutex
	lines []string
}

func (l *expiryLines) Write(line []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	if strings.Contains(string(line), "session expired") {
		l.lines = append(l.lines, string(line))
	}
	return len(line), nil
}

// The client's server is gone, so another one has to know the client.
func TestAnExpiryIsLoggedWithItsClient(t *testing.T) {
	t.Parallel()
	var log expiryLines
	c := newCluster(t, 3, func(o *Options) { o.Log = zerolog.New(&log) })
	c.awaitServing()
	alice := c.openSession(client.Options{Dialer: c.nodes[0].dialerFrom("10.0.0.7"), SessionTimeout: 4 * time.Second}, "alice", "/lock")
	session := alice.SessionID()
	c.stop(0)
	processes.Eventually(t, "the expiry is logged", func() bool {
		log.Lock()
		defer log.Unlock()
		return len(log.lines) > 0
	})
	c.stop(1)
	c.stop(2)
	want := fmt.Sprintf(`"session":"%s","client":"10.0.0.7","identities":"digest:alice","client_server":1,`, zxid.Zxid(session))
	if len(log.lines) != 1 || !strings.Contains(log.lines[0], want) || !strings.Contains(log.lines[0], `"ephemerals":1,"paths":"/lock"`) {
		t.Errorf("%q", log.lines)
	}
}

func TestARefusedLoginIsNoExpiry(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(o *Options) {
		o.Auth = auth.Options{SASL: true, Mechanisms: []sasl.Mechanism{sasl.NewDigestMD5(map[string]string{"bob": "right"})}}
	})
	c.awaitServing()
	for _, n := range c.nodes { // the leader and its followers
		_, err := client.Dial(t.Context(), client.Options{
			Servers:        []string{"127.0.0.1:1"},
			Dialer:         n.dialerFrom("10.0.0.7"),
			SessionTimeout: 4 * time.Second,
			SASL:           &client.SASL{User: "bob", Password: "wrong"},
		})
		require.ErrorIs(t, err, client.ErrAuthFailed)
	}
	var all, reported uint64
	processes.Eventually(t, "the sessions have ended", func() bool {
		all, reported = 0, 0
		for _, n := range c.nodes {
			all += n.engine.Counters.Expired.Load()
			reported += n.engine.Counters.ExpiredInUse.Load()
		}
		return all >= 3
	})
	require.Zero(t, reported)
}
