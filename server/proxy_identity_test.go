package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// startEchoServer returns the address of a server that sends back what it gets.
func startEchoServer(t *testing.T) string {
	t.Helper()
	l := listenLoopback(t)
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go func() { _, _ = io.Copy(c, c); _ = c.Close() }()
		}
	}()
	return l.Addr().String()
}

// fromAddress is a connection from another machine.
type fromAddress struct{ net.Conn }

func (fromAddress) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP("192.0.2.1"), Port: 1} }

// connectVia returns a client's connection, and a channel that is closed when the proxy has let go of it.
func connectVia(port *proxyPort, to *upstream) (net.Conn, <-chan struct{}) {
	near, far := net.Pipe()
	ended := make(chan struct{})
	go func() { port.relay(fromAddress{far}, to); _ = far.Close(); close(ended) }()
	return near, ended
}

func isForwarded(c net.Conn, request []byte) bool {
	_, err := c.Write(request)
	if err == nil {
		_, err = io.ReadFull(c, make([]byte, len(request)))
	}
	return err == nil
}

// TestProxiedClientsKeepTheirRights: the leader sees the address 127.0.0.1.
func TestProxiedClientsKeepTheirRights(t *testing.T) {
	for network, passes := range map[string]bool{"127.0.0.0/8": false, "192.0.2.0/24": false, "0.0.0.0/0": true, "10.0.0.0/8": true} {
		var log bytes.Buffer
		port, to := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Log: zerolog.New(zerolog.SyncWriter(&log))}), openUpstream(startEchoServer(t))
		before, beforeEnded := connectVia(port, to)
		if !isForwarded(before, []byte{0}) {
			t.Fatal("a client is turned away without a reason")
		}
		port.rights.set([]netip.Prefix{netip.MustParsePrefix(network)})
		after, afterEnded := connectVia(port, to)
		if a, b := isForwarded(before, []byte{0}), isForwarded(after, []byte{0}); a != passes || b != passes {
			t.Errorf("%s: a connected client is passed on: %t; a new one: %t", network, a, b)
		}
		to.stop()
		<-beforeEnded
		<-afterEnded
		if strings.Contains(log.String(), "ip:"+network) == passes {
			t.Errorf("%s: the log has %q", network, &log)
		}
	}
}

// openUpstream returns a ZooKeeper that serves all clients.
func openUpstream(address string) *upstream {
	u := newUpstream(address, func(context.Context) proxyEligibility { return proxyEligibility{} })
	<-u.probed
	return u
}

// proxyWithLeader returns server 1 with its proxy, and a plan in which server 2 has the same ports at another address.
func proxyWithLeader(t *testing.T, secured *tls.Config) (*Plan, *proxyPort) {
	t.Helper()
	port := startProxy(t, wire.ServerStatus{Voter: true}, secured, monitor.Options{Words: []string{"*"}})
	election := uint16(listenLoopback(t).Addr().(*net.TCPAddr).Port)
	plan := &Plan{Config: config.Defaults(), Table: &config.Table{Rows: []config.Row{{ID: 1, Host: "localhost", ServerPort: 2},
		{ID: 2, Host: "127.0.0.1", ServerPort: election}}}}
	plan.Config.ID, plan.Config.ClientAddress = 1, port.address
	return plan, port
}

// setLeader lets the server behind a listener be server 2, and the leader.
func setLeader(plan *Plan, port *proxyPort, address string) {
	plan.Table.Rows[1].ClientPort = netip.MustParseAddrPort(address).Port()
	port.forwardTo(plan.upstream(2, port.tls))
	<-port.upstream.Load().probed
}

// TestProxyRejectsAnAddressThatIsNotTheLeaders: with another clientPort on each server of one machine, the leader's address seems to be this server's own.
func TestProxyRejectsAnAddressThatIsNotTheLeaders(t *testing.T) {
	plan, port := proxyWithLeader(t, nil)
	closed := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	idle := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Words: []string{"srvr"}}) // answers like a leader with leaderServes=no
	for address, want := range map[string]string{port.address: "own port", closed: "refused", embedded.Start(t): "not the ZooKeeper that leads",
		idle.address: "leaderServes=no"} {
		setLeader(plan, port, address)
		if port.status().Mode == state.ReadWrite || !strings.Contains(port.status().Self.Why, want) {
			t.Errorf("it serves: %t, and says %q, want %q", port.status().Mode == state.ReadWrite, port.status().Self.Why, want)
		}
	}
	plan.Table.Rows[1].ClientPort = 0
	mistakes, warnings := plan.checkProxying(t.Context(), &replace.Survey{Schemes: map[string]string{"ip": "/a"}}, true)
	if !strings.Contains(mistakes.Error(), "server 2 does not accept clients at") || !strings.Contains(warnings.Error(), "scheme ip") {
		t.Errorf("config check says %q and %q", mistakes, warnings)
	}
}

// TestKerberosClientsAreRefused: that must happen before the handshake, and 'config check' fails unless the operator
// confirms that it does no harm.
func TestKerberosClientsAreRefused(t *testing.T) {
	plan, port := proxyWithLeader(t, nil)
	for principal, rejected := range map[string]bool{"zookeeper/zk1.example.org@R": true, "zookeeper@R": false} {
		plan.Config.SASL.Principal = principal
		setLeader(plan, port, startEchoServer(t))
		c, err := net.Dial("tcp", port.address)
		require.NoError(t, err)
		if isForwarded(c, []byte{0, 0, 0, 45}) == rejected || port.status().Mode != state.ReadWrite {
			t.Errorf("%s: a client should be turned away: %t; the server says %q", principal, rejected, port.status().Self.Why)
		}
		_ = c.Close()
		refused, _ := plan.checkProxying(t.Context(), &replace.Survey{}, false)
		confirmed, warnings := plan.checkProxying(t.Context(), &replace.Survey{}, true)
		if len(refused) > 0 != rejected || len(confirmed) > 0 || strings.Contains(warnings.Error(), "rejects all clients") != rejected {
			t.Errorf("%s: config check says %q, and then %q and %q", principal, refused, confirmed, warnings)
		}
	}
}

// TestCertificatesOfTheLeader: clients see the leader's certificate only if they would accept it for this server.
func TestCertificatesOfTheLeader(t *testing.T) {
	dir := t.TempDir()
	hosts := map[string][]string{"own": {"127.0.0.1"}, "both": {"127.0.0.1", "zk2"}, "other": {"zk2"}}
	managers := map[string]*certificates.Manager{}
	for name := range hosts {
		err := certificates.Make(dir, time.Hour, []certificates.Request{{File: name, Name: name, Hosts: hosts[name]}})
		if err == nil {
			managers[name], err = certificates.New(certificates.Options{Certificate: dir + "/" + name, Trusted: dir + "/ca.pem"})
		}
		require.NoError(t, err)
	}
	for name, want := range map[string]string{"both": "Mode: leader", "other": "Mode: follower"} {
		plan, port := proxyWithLeader(t, managers["own"].Server())
		l := managers[name].Listener(listenLoopback(t), true)
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				if _, err := io.ReadFull(c, make([]byte, 4)); err == nil {
					_, _ = io.WriteString(c, "Mode: leader\n")
				}
				_ = c.Close()
			}
		}()
		setLeader(plan, port, l.Addr().String())
		processes.Eventually(t, "a client that verifies the server's name gets "+want, func() bool {
			c, err := managers["own"].Dial(t.Context(), "tcp", port.address)
			if err != nil {
				return false
			}
			defer c.Close()
			_, _ = io.WriteString(c, "srvr")
			answer, _ := io.ReadAll(c)
			return strings.Contains(string(answer), want)
		})
	}
}
