package balancer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/balancer"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) { processes.Main(m) }

// fake is an in-memory server on a real port.
type fake struct {
	*clienttest.Server
	row  balancer.Server
	stop func()
}

func newFake(t *testing.T, id uint32, mode string) *fake {
	t.Helper()
	s := clienttest.New()
	addr, stop, err := s.Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	f := &fake{s, balancer.Server{ID: id, Address: addr}, stop}
	f.mode(mode)
	return f
}

func (f *fake) mode(mode string) {
	f.Word("srvr", "Zookeeper version: test\nZxid: 0x100000001\nMode: "+mode+"\nNode count: 5\n")
}

func options(servers ...balancer.Server) balancer.Options {
	return balancer.Options{Servers: servers, ProbeInterval: 20 * time.Millisecond, Log: zerolog.Nop()}
}

// start starts a balancer and returns it with its address.
func start(t *testing.T, o balancer.Options) (*balancer.Balancer, string) {
	t.Helper()
	b, err := balancer.New(o)
	require.NoError(t, err)
	t.Cleanup(b.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, b.AwaitExpected(ctx))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = b.Serve(l) }()
	return b, l.Addr().String()
}

func dial(t *testing.T, address string) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{address}, SessionTimeout: 8 * time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(t.Context()) })
	return c
}

func clients(b *balancer.Balancer) (n []int) {
	for _, s := range b.Status().Servers {
		n = append(n, s.Clients)
	}
	return n
}

func state(b *balancer.Balancer, id uint32) string {
	for _, s := range b.Status().Servers {
		if s.ID == id {
			return s.State
		}
	}
	return ""
}

func awaitState(t *testing.T, b *balancer.Balancer, id uint32, want string) {
	t.Helper()
	processes.Eventually(t, fmt.Sprintf("server %d is %s", id, want), func() bool { return state(b, id) == want })
}

func TestOptions(t *testing.T) {
	one := balancer.Server{ID: 1, Address: "127.0.0.1:1"}
	for name, o := range map[string]balancer.Options{
		"no servers":  {},
		"same number": {Servers: []balancer.Server{one, one}},
		"no address":  {Servers: []balancer.Server{{ID: 1}}},
		"too many":    {Servers: []balancer.Server{one}, Expected: 2},
		"negative":    {Servers: []balancer.Server{one}, Expected: -1},
	} {
		if b, err := balancer.New(o); !errors.Is(err, balancer.ErrOptions) {
			t.Errorf("%s: got %v, %v, want ErrOptions", name, b, err)
		}
	}
}

func TestClientsAreSpread(t *testing.T) {
	a, b := newFake(t, 1, "leader"), newFake(t, 2, "follower")
	o := options(a.row, b.row)
	o.Expected = 2
	router, addr := start(t, o)
	for range 6 {
		dial(t, addr)
	}
	if got := fmt.Sprint(clients(router)); got != "[3 3]" {
		t.Errorf("got %s clients, want them spread", got)
	}
	if st := router.Status(); st.Leader != 1 || st.Healthy != 2 || !st.Serving {
		t.Errorf("got %+v", st)
	}
}

// TestProbe: a server counts as healthy only if it says so itself.
func TestProbe(t *testing.T) {
	a, b := newFake(t, 1, "leader"), newFake(t, 2, "follower")
	b.Word("srvr", "This ZooKeeper instance is not currently serving requests\n")
	o := options(a.row, b.row)
	o.Expected = 2
	router, err := balancer.New(o)
	require.NoError(t, err)
	defer router.Close()
	awaitState(t, router, 1, "up")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := router.AwaitExpected(ctx); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "1 of 2") {
		t.Errorf("got %v, want 1 of 2 servers up", err)
	}
	b.mode("read-only")
	b.Word("isro", "ro")
	if got := state(router, 2); got != "down" {
		t.Errorf("got %s, want down", got)
	}
	b.Word("srvr", "srvr is not executed because it is not in the whitelist.\n")
	b.Word("isro", "rw")
	awaitState(t, router, 2, "up")
	assert.NoError(t, router.AwaitExpected(t.Context()))
	b.Word("isro", "null")
	awaitState(t, router, 2, "down")
	b.Word("conf", "clientPort=1\nserverId=7\n")
	b.mode("follower")
	awaitState(t, router, 2, "refused")
	b.Word("conf", "clientPort=1\nserverId=2\n")
	awaitState(t, router, 2, "up")
}

// TestSessionStays drops a client's connection: the client must return to its server, although
// another one has fewer clients.
func TestSessionStays(t *testing.T) {
	a, b := newFake(t, 1, "leader"), newFake(t, 2, "follower")
	o := options(a.row, b.row)
	o.Expected, o.ProbeInterval = 2, time.Minute // Drop would also hit probes
	router, addr := start(t, o)
	for range 5 { // so that the two fakes do not hand out the same session IDs
		dial(t, b.row.Address)
	}
	require.NoError(t, router.Drain(t.Context(), 2))
	c, other := dial(t, addr), dial(t, addr) // on 1
	require.NoError(t, router.Undrain(2))
	dial(t, addr) // on 2
	id := c.SessionID()
	for i := range 5 {
		a.Drop()
		processes.Eventually(t, "both clients are back", func() bool {
			st := router.Status()
			return st.Servers[0].Routed == uint64(4+2*i) && fmt.Sprint(clients(router)) == "[2 1]"
		})
		processes.Eventually(t, "the server has accepted both connections", func() bool {
			return c.Sync(t.Context(), "/") == nil && other.Sync(t.Context(), "/") == nil
		})
	}
	if _, _, err := c.Exists(t.Context(), "/"); err != nil || c.SessionID() != id {
		t.Errorf("got session %x, %v, want %x", c.SessionID(), err, id)
	}
}

func TestDrain(t *testing.T) {
	c := processes.New(t, 3)
	var servers []balancer.Server
	for _, p := range c.Servers {
		servers = append(servers, balancer.Server{ID: uint32(p.ID), Address: p.Client})
	}
	o := options(servers...)
	o.Expected = 3
	router, addr := start(t, o)
	page := httptest.NewServer(router.Handler())
	defer page.Close()
	var all []*client.Client
	for range 9 {
		all = append(all, dial(t, addr))
	}
	for i, zk := range all {
		_, err := zk.Create(t.Context(), fmt.Sprintf("/e%d", i), nil,
			client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(t, err)
	}
	if status, body := request(t, http.MethodPost, page.URL+"/servers/2/drain"); status != http.StatusOK ||
		!strings.Contains(body, "drained") {
		t.Errorf("got %d %s", status, body)
	}
	processes.Eventually(t, "all clients are on the other servers", func() bool {
		n := clients(router)
		return n[1] == 0 && n[0]+n[2] == len(all)
	})
	for i, zk := range all {
		if err := zk.Sync(t.Context(), "/"); err != nil {
			t.Errorf("client %d: %v", i, err)
		}
		stat, _, err := zk.Exists(t.Context(), fmt.Sprintf("/e%d", i))
		if err != nil || stat.EphemeralOwner != zk.SessionID() {
			t.Errorf("client %d: owner %x, %v, want its session %x", i, stat.EphemeralOwner, err, zk.SessionID())
		}
	}
	// Servers treat clients on their own machine as operators, but not clients behind a balancer.
	leave := client.Reconfig{Leaving: []string{"3"}, IfConfig: client.AnyConfig}
	if _, _, err := all[0].Reconfig(t.Context(), leave); !errors.Is(err, client.ErrNoAuth) {
		t.Errorf("reconfig through the balancer: got %v, want ErrNoAuth", err)
	}
	if status, _ := request(t, http.MethodPost, page.URL+"/servers/2/undrain"); status != http.StatusOK {
		t.Errorf("undrain: got %d", status)
	}
	dial(t, addr)
	if n := clients(router); n[1] != 1 {
		t.Errorf("got clients %v, want the new one on the server that is no longer drained", n)
	}
	if status, _ := request(t, http.MethodPost, page.URL+"/servers/9/drain"); status != http.StatusNotFound {
		t.Errorf("got %d for an unknown server, want 404", status)
	}
}

func request(t *testing.T, method, url string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	require.NoError(t, err)
	answer, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	return answer.StatusCode, string(body)
}

// TestKilledServer kills each server in turn while clients write through the balancer. No session
// and no acknowledged write may be lost.
func TestKilledServer(t *testing.T) {
	c := processes.New(t, 3)
	var servers []balancer.Server
	for _, p := range c.Servers {
		servers = append(servers, balancer.Server{ID: uint32(p.ID), Address: p.Client})
	}
	o := options(servers...)
	o.Expected = 3
	router, addr := start(t, o)
	var all []*client.Client
	sessions := map[int]int64{}
	for i := range 6 {
		all = append(all, dial(t, addr))
		sessions[i] = all[i].SessionID()
		_, err := all[i].Create(t.Context(), fmt.Sprintf("/c%d", i), nil,
			client.CreateOptions{Mode: client.ModeEphemeral})
		require.NoError(t, err)
	}
	for _, p := range c.Servers {
		p.Kill()
		for i, zk := range all {
			for {
				_, err := zk.Set(t.Context(), fmt.Sprintf("/c%d", i), []byte(p.Client), client.AnyVersion)
				if err == nil {
					break
				}
				if !errors.Is(err, client.ErrConnectionLoss) {
					t.Fatalf("client %d after server %d was killed: %v", i, p.ID, err)
				}
			}
		}
		awaitState(t, router, uint32(p.ID), "down")
		processes.Eventually(t, "the balancer knows the leader", func() bool {
			leader := c.Leader()
			return leader != nil && router.Status().Leader == uint32(leader.ID)
		})
		c.Start(p)
		c.AwaitServing(p)
		awaitState(t, router, uint32(p.ID), "up")
	}
	for i, zk := range all {
		if zk.SessionID() != sessions[i] {
			t.Errorf("client %d: got session %x, want %x", i, zk.SessionID(), sessions[i])
		}
		data, stat, err := zk.Get(t.Context(), fmt.Sprintf("/c%d", i))
		if err != nil || string(data) != c.Servers[2].Client || stat.EphemeralOwner != sessions[i] {
			t.Errorf("client %d: got %q of %x, %v", i, data, stat.EphemeralOwner, err)
		}
	}
}

func TestStatusPage(t *testing.T) {
	a, b := newFake(t, 1, "follower"), newFake(t, 2, "leader")
	o := options(a.row, b.row)
	o.Expected = 2
	router, addr := start(t, o)
	dial(t, addr)
	dial(t, addr)
	page := httptest.NewServer(router.Handler())
	defer page.Close()
	for path, want := range map[string]string{
		"/":            "Server 2 is the leader.",
		"/status.json": `"leader":2`,
		"/leader":      "2 " + b.row.Address,
		"/health":      "ok",
		"/metrics":     `zabkeeper_balancer_server_clients{address="` + a.row.Address + `",server="1"} 1`,
	} {
		if status, body := request(t, http.MethodGet, page.URL+path); status != http.StatusOK ||
			!strings.Contains(body, want) {
			t.Errorf("%s: got %d\n%s\nwant %q in it", path, status, body, want)
		}
	}
	_, text := request(t, http.MethodGet, page.URL)
	require.Contains(t, text, "The router is serving clients. Servers: 2 up, 2 expected.", "released manuals show this line")
	a.stop()
	b.stop()
	awaitState(t, router, 1, "down")
	awaitState(t, router, 2, "down")
	for _, path := range []string{"/leader", "/health"} {
		if status, body := request(t, http.MethodGet, page.URL+path); status != http.StatusServiceUnavailable {
			t.Errorf("%s: got %d %s, want 503", path, status, body)
		}
	}
}

// TestRouterRefusesOperators: if the balancer runs on a server's machine, all its clients would
// otherwise count as operators.
func TestRouterRefusesOperators(t *testing.T) {
	a := newFake(t, 1, "standalone")
	a.Word("oper", "called: this server gave its leadership up\n")
	_, addr := start(t, options(a.row))
	for _, command := range []string{"elect", "fault commit:1h", "", "topmost"} {
		if answer, err := client.Operate(t.Context(), addr, command); err != nil ||
			!strings.HasPrefix(answer, "refused: ") {
			t.Errorf("%q: got %q, %v, want a refusal", command, answer, err)
		}
	}
}

// TestTopThroughTheBalancer: only the super user gets an answer, even if the server trusts every program on its machine.
func TestTopThroughTheBalancer(t *testing.T) {
	c := processes.NewWith(t, 1, "operator_proof = false\nsuper_digest = \"super:D/InIHSb7yEEbrWz8b9l71RjZJU=\"\n")
	_, addr := start(t, options(balancer.Server{ID: 1, Address: c.Addresses()[0]}))
	processes.Eventually(t, "the super user gets a report", func() bool {
		out, err := processes.Run("top", addr, "--auth", "digest:super:test")
		return err == nil && strings.Contains(out, "SUBTREE")
	})
	processes.Eventually(t, "others are refused", func() bool {
		out, err := processes.Run("top", addr)
		return err != nil && strings.Contains(out+err.Error(), "clients of a proxy or load balancer may not do that")
	})
}

func TestFourLetterWordsAndGarbage(t *testing.T) {
	a := newFake(t, 1, "standalone")
	_, addr := start(t, options(a.row))
	if answer, err := client.FourLetterWord(t.Context(), addr, "srvr"); err != nil ||
		!strings.Contains(answer, "Mode: standalone") {
		t.Errorf("got %q, %v, want the server's answer", answer, err)
	}
	for _, nonsense := range [][]byte{[]byte("GET / HTTP/1.1\r\n\r\n"), {0, 0, 0, 2, 1, 2},
		bytes.Repeat([]byte{0xff}, 100)} {
		nc, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		_, _ = nc.Write(nonsense)
		if answer, _ := io.ReadAll(nc); len(answer) != 0 {
			t.Errorf("got %q for %q, want a closed connection", answer, nonsense)
		}
		_ = nc.Close()
	}
}

func TestLeaderWithAnOmissionIsNamed(t *testing.T) {
	a, b := newFake(t, 1, "follower"), newFake(t, 2, "leader")
	b.Word("srvr", "This ZooKeeper instance is not currently serving requests\n")
	b.Word("self", `{"number":2,"mode":"leader","zxid":"0x100000001","omits_protection":true,"why":"the settings omit the access rules"}`)
	router, err := balancer.New(options(a.row, b.row))
	require.NoError(t, err)
	defer router.Close()
	processes.Eventually(t, "the leader is known", func() bool { return router.Status().Leader == 2 })
	require.Equal(t, "down", state(router, 2))
	require.Contains(t, router.Status().Servers[1].Problem, "the settings omit the access rules")
}
