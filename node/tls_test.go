package node

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// newCertManager creates a certificate for servers on loopback and for clients, and returns a Manager for all of
// them.
func newCertManager(t *testing.T, change func(*certificates.Options)) *certificates.Manager {
	t.Helper()
	return newCertManagerFor(t, "127.0.0.1", change)
}

func newCertManagerFor(t *testing.T, host string, change func(*certificates.Options)) *certificates.Manager {
	t.Helper()
	dir := t.TempDir()
	err := certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "all", Hosts: []string{host}}})
	require.NoError(t, err)
	o := certificates.Options{Certificate: filepath.Join(dir, "own.pem"), Trusted: filepath.Join(dir, certificates.AuthorityFile), ClientAuth: tls.RequireAndVerifyClientCert}
	if change != nil {
		change(&o)
	}
	certs, err := certificates.New(o)
	require.NoError(t, err)
	return certs
}

// TestEverythingEncrypted: three servers use TLS between each other. Clients use it on a separate port, and
// on the port for plain connections.
func TestEverythingEncrypted(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	c := newCluster(t, 3, allowPatientSessions, func(o *Options) {
		o.Auth = auth.Options{X509: true}
		o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0", Unified: true}
		o.DialPeer, o.PeerListener = certs.Dial, func(l net.Listener) net.Listener { return certs.Listener(l, false) }
	})
	c.awaitServing()
	ctx, cancel := context.WithTimeout(t.Context(), patientMs*time.Millisecond)
	defer cancel()
	n := c.nodes[1]
	for name, route := range map[string]struct {
		at   net.Addr
		dial func(context.Context, string, string) (net.Conn, error)
		ids  []string
	}{
		"encrypted":              {n.SecureAddr(), certs.Dial, []string{"ip", "x509"}},
		"encrypted, shared port": {n.ClientAddr(), certs.Dial, []string{"ip", "x509"}},
		"plain, shared port":     {n.ClientAddr(), nil, []string{"ip"}},
	} {
		session, err := client.Dial(ctx, client.Options{
			Servers:        []string{route.at.String()},
			Dialer:         route.dial,
			SessionTimeout: patientMs * time.Millisecond,
		})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		large := make([]byte, 900_000)
		path, err := session.Create(ctx, "/n", large, client.CreateOptions{Mode: client.ModePersistentSequential})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if data, _, err := session.Get(ctx, path); err != nil || len(data) != len(large) {
			t.Errorf("%s: got %d bytes, %v", name, len(data), err)
		}
		var schemes []string
		ids, err := session.WhoAmI(ctx)
		for _, id := range ids {
			schemes = append(schemes, id.Scheme)
		}
		if err != nil || !slices.Equal(schemes, route.ids) {
			t.Errorf("%s: identities %v, %v, want %v", name, ids, err, route.ids)
		}
		if err := session.Close(ctx); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestUntrustedCertificatesAreRefused: a client with a certificate from another authority, and a server that does not use
// TLS.
func TestUntrustedCertificatesAreRefused(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, func(o *Options) { o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0"} })
	c.awaitServing()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if nc, err := newCertManager(t, nil).Dial(ctx, "tcp", c.nodes[0].SecureAddr().String()); err == nil {
		t.Error("a client trusts a server with a certificate from another authority")
		_ = nc.Close()
	}
	outsider := newCertManager(t, nil)
	config := outsider.Client("127.0.0.1")
	config.VerifyConnection = nil // this client accepts any server
	nc, err := tls.Dial("tcp", c.nodes[0].SecureAddr().String(), config)
	if err == nil {
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		_, err = nc.Read(make([]byte, 1))
		_ = nc.Close()
	}
	var alert tls.AlertError
	var refused *net.OpError
	if !errors.As(err, &alert) && !errors.As(err, &refused) {
		t.Errorf("a client with a certificate of another authority got %v, want an alert", err)
	}
	if nc, err := certs.Dial(ctx, "tcp", c.nodes[0].ClientAddr().String()); err == nil {
		t.Error("a plain port accepts TLS")
		_ = nc.Close()
	}
}

// TestCertificatesForOtherHosts: servers with such certificates connect to each other only if they need not name the host.
// Otherwise both ends say why.
func TestCertificatesForOtherHosts(t *testing.T) {
	t.Parallel()
	for _, anyHost := range []bool{false, true} {
		certs := newCertManagerFor(t, "127.9.9.9", func(o *certificates.Options) { o.AnyHost = anyHost })
		logs := t.TempDir()
		c := newCluster(t, 2, func(o *Options) {
			log, err := os.Create(filepath.Join(logs, fmt.Sprint(o.ID)))
			require.NoError(t, err)
			o.Log = zerolog.New(log)
			o.DialPeer, o.PeerListener = certs.Dial, func(l net.Listener) net.Listener { return certs.Listener(l, false) }
		})
		if anyHost {
			c.awaitServing()
			continue
		}
		for i, n := range c.nodes {
			for _, want := range []string{"certificate is valid for 127.9.9.9, not", "refused this one's certificate"} {
				processes.Eventually(t, fmt.Sprintf("server %d logs %q", i+1, want), func() bool {
					log, err := os.ReadFile(filepath.Join(logs, fmt.Sprint(i+1)))
					return err == nil && bytes.Contains(log, []byte(want))
				})
			}
			if why := n.word("self"); !strings.Contains(why, "certificate") {
				t.Errorf("server %d says %q, want the reason", i+1, why)
			}
		}
	}
}

// TestOneServerWithoutTLS: it and the others say so.
func TestOneServerWithoutTLS(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	c := newCluster(t, 2, func(o *Options) {
		if o.ID == 1 {
			o.DialPeer, o.PeerListener = certs.Dial, func(l net.Listener) net.Listener { return certs.Listener(l, false) }
		}
	})
	for i, want := range []string{"the other server does not use TLS", "the other server encrypts its connections"} {
		processes.Eventually(t, fmt.Sprintf("server %d says %q", i+1, want), func() bool {
			return strings.Contains(c.nodes[i].word("self"), want)
		})
	}
}

// TestHostileHandshakes opens thousands of connections to every port with TLS: cut off at any byte, with
// random data, or silent. When the leader is lost, the others must still elect a new one and serve clients.
//
// It runs alone, because on a busy machine its handshakes would starve the servers of other tests in this process.
func TestHostileHandshakes(t *testing.T) {
	certs := newCertManager(t, nil)
	c := newCluster(t, 3, func(o *Options) {
		o.Log = zerolog.Nop()
		o.TLS = TLS{Config: certs.Server(), Unified: true}
		o.DialPeer, o.PeerListener = certs.Dial, func(l net.Listener) net.Listener { return certs.Listener(l, false) }
	})
	c.awaitServing()
	var ports []string
	for _, o := range c.opts {
		own := o.OwnMember()
		ports = append(ports, own.ElectionAddress, own.LeaderAddress, o.ClientAddress)
	}
	hello := clientHello(t)
	const attacks, atOnce = 10_000, 50
	var all sync.WaitGroup
	var next atomic.Int64
	for range atOnce {
		all.Go(func() {
			var open []net.Conn
			for i := next.Add(1); i <= attacks; i = next.Add(1) {
				nc, err := net.Dial("tcp", ports[i%int64(len(ports))])
				if err != nil {
					continue // its server was stopped
				}
				switch b := bytes.Clone(hello[:int(i)%len(hello)]); i % 4 {
				case 0:
					_, _ = nc.Write(b)
				case 1:
					_, _ = nc.Write(append(b, make([]byte, 100)...))
				case 2:
					if len(b) > 5 {
						b[len(b)/2] ^= 0xff
					}
					_, _ = nc.Write(b)
				}
				if open = append(open, nc); len(open) > 10 { // the others stay half open
					_ = open[0].Close()
					open = open[1:]
				}
			}
			for _, nc := range open {
				_ = nc.Close()
			}
		})
	}
	conn := c.connect()
	processes.Eventually(t, "a node is made", func() bool {
		_, err := conn.Create("/a", nil, 0, zk.WorldACL(zk.PermAll))
		return err == nil || errors.Is(err, zk.ErrNodeExists)
	})
	for i := range c.nodes {
		if c.nodes[i].engine.Role().Mode == "leader" {
			c.stop(i)
			break
		}
	}
	processes.Eventually(t, "a write succeeds after the leader was stopped", func() bool {
		_, err := conn.Set("/a", []byte("two"), -1)
		return err == nil
	})
	all.Wait()
	processes.Eventually(t, "a write succeeds after all attacks", func() bool {
		_, err := conn.Set("/a", []byte("three"), -1)
		return err == nil
	})
}

// clientHello returns the first message of a TLS client.
func clientHello(t *testing.T) []byte {
	t.Helper()
	near, far := net.Pipe()
	go func() { _ = tls.Client(near, &tls.Config{ServerName: "127.0.0.1"}).HandshakeContext(t.Context()) }()
	b := make([]byte, 4096)
	n, err := far.Read(b)
	require.NoError(t, err)
	_ = far.Close()
	return b[:n]
}

// TestMetricsWithTLS: one address accepts both kinds of connections, and another one only TLS.
func TestMetricsWithTLS(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, func(o *certificates.Options) { o.ClientAuth = tls.NoClientCert })
	address := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	for _, plain := range []string{address, ""} {
		c := newCluster(t, 1, func(o *Options) { o.HTTPAddress, o.HTTPS = plain, HTTPS{Address: address, Wrap: certs.Listener} })
		for scheme, want := range map[string]bool{"https": true, "http": plain != ""} {
			h := http.Client{Transport: &http.Transport{TLSClientConfig: certs.Client("127.0.0.1"), DisableKeepAlives: true}, Timeout: time.Minute}
			resp, err := h.Get(scheme + "://" + address + "/livez")
			if err == nil {
				_ = resp.Body.Close()
			}
			if got := err == nil && resp.StatusCode == http.StatusOK; got != want {
				t.Errorf("%s with the plain address %q: %v, want %v: %v", scheme, plain, got, want, err)
			}
		}
		c.stop(0)
	}
}

// TestOnlyFailedHandshakesCount: a client that hangs up, such as a health check, says nothing about certificates.
func TestOnlyFailedHandshakesCount(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, func(o *Options) { o.TLS = TLS{Config: certs.Server(), Unified: true} })
	c.awaitServing()
	failures := &c.nodes[0].clients.Counters.BadHandshakes
	dial := func() *net.TCPConn {
		nc, err := net.Dial("tcp", c.nodes[0].ClientAddr().String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = nc.Close() })
		return nc.(*net.TCPConn)
	}
	hello := clientHello(t)
	for _, sent := range [][]byte{hello, hello[:20]} {
		nc := dial()
		_, _ = nc.Write(sent)
		_ = nc.CloseWrite()
		_, _ = io.Copy(io.Discard, nc) // until the server has closed it
	}
	if n := failures.Load(); n != 0 {
		t.Errorf("%d clients that hung up count as failures", n)
	}
	if tls.Client(dial(), &tls.Config{ServerName: "127.0.0.1"}).HandshakeContext(t.Context()) == nil {
		t.Fatal("a client trusts a CA that it does not know")
	}
	processes.Eventually(t, "a client that refuses the certificate counts", func() bool { return failures.Load() == 1 })
}

// TestOtherMachinesNeedTLS lets the marker of the load balancer stand for another machine.
func TestOtherMachinesNeedTLS(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	n := newCluster(t, 1, func(o *Options) {
		o.TLS = TLS{Config: certs.Server(), RequiredRemotely: true}
		o.FourLetterWords = []string{"*"}
	}).nodes[0]
	address := n.ClientAddr().String()
	routed := func(dial client.Dialer) client.Dialer {
		return func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := dial(ctx, network, address)
			if err == nil {
				_, err = io.WriteString(nc, wire.Routed)
			}
			return nc, err
		}
	}
	plain := new(net.Dialer).DialContext
	for _, dial := range []client.Dialer{plain, certs.Dial, routed(certs.Dial)} {
		_, _, err := processes.Connect(t, client.Options{Servers: []string{address}, Dialer: dial}).Get(t.Context(), "/")
		require.NoError(t, err)
	}
	connect := (&wire.ConnectRequest{TimeoutMs: 10_000, Password: make([]byte, 16)}).Append(nil)
	for request, want := range map[string]string{
		string(append(wire.AppendInt(nil, int32(len(connect))), connect...)): "^$",
		"ruok": "^imok", "dump": "^refused: .*must use TLS", "cons": "^refused: ",
	} {
		reply, _ := client.Ask(t.Context(), routed(plain), address, request)
		require.Regexp(t, want, reply)
	}

	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("192.0.2.9"), Port: 8080})
	for from, want := range map[string]error{"192.0.2.1:5": auth.ErrPlain, "192.0.2.9:5": nil} {
		r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)
		r.RemoteAddr = from
		_, err := n.AdmitWebClient(r)
		require.ErrorIs(t, err, want, from)
	}
}

func TestServersKeysAtAPlainPortGiveOnlyEncryption(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	n := newCluster(t, 1, func(o *Options) {
		o.PeerKeys, o.DialPeer = certs.PlainPortServer(), certs.Dial
		o.Auth = auth.Options{X509: true, X509Super: []string{"CN=all"}}
		o.Operators = []netip.Prefix{}
	}).nodes[0]
	address := n.ClientAddr().String()
	for _, dial := range []client.Dialer{nil, certs.DialPlainPort} {
		session := processes.Connect(t, client.Options{Servers: []string{address}, Dialer: dial, Operator: true})
		ids, err := session.WhoAmI(t.Context())
		require.NoError(t, err)
		require.Len(t, ids, 1)
		require.Equal(t, "ip", ids[0].Scheme)
		_, err = session.Copy(t.Context(), &wire.CopyRequest{})
		require.ErrorIs(t, err, client.ErrNoAuth)
	}

	anonymous := tls.Dialer{Config: &tls.Config{NextProtos: []string{"zabkeeper-copy"},
		InsecureSkipVerify: true}} //nolint:gosec // the server's check is under test
	nc, err := anonymous.DialContext(t.Context(), "tcp", address)
	require.NoError(t, err, "with TLS 1.3, the refusal comes after the handshake")
	_, err = client.Ask(t.Context(), func(context.Context, string, string) (net.Conn, error) { return nc, nil }, address, "ruok")
	require.Error(t, err)
}

// Commands and the balancer decide by a handshake whether a port is for clients with TLS.
func TestPlainPortWithServersKeysLooksPlain(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	n := newCluster(t, 1, func(o *Options) { o.PeerKeys, o.DialPeer = certs.PlainPortServer(), certs.Dial }).nodes[0]
	speaks, err := remote.PortSpeaksTLS(t.Context(), n.ClientAddr().String())
	require.NoError(t, err)
	require.False(t, speaks)

	_, err = certs.Dial(t.Context(), "tcp", n.ClientAddr().String())
	require.ErrorContains(t, err, "does not use TLS on this port", "a client at the wrong port must not get a session without its identity")
}
