package proxy

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// proxyWithLeader returns server 1 with its proxy, and an ensemble in which server 2 has the same ports at another address.
func proxyWithLeader(t *testing.T, secured *tls.Config) (*Ensemble, *clientPort) {
	t.Helper()
	port := startProxy(t, wire.ServerStatus{Voter: true}, secured, monitor.Options{Words: []string{"*"}})
	election := uint16(listenLoopback(t).Addr().(*net.TCPAddr).Port)
	servers := &Ensemble{TLS: secured, Config: config.Defaults(), Table: &config.Table{Rows: []config.Row{{ID: 1, Host: "localhost", ElectionPort: 2},
		{ID: 2, Host: "127.0.0.1", ElectionPort: election}}}}
	servers.Config.ID, servers.ClientAddress = 1, port.address
	return servers, port
}

// setLeader lets the server behind a listener be server 2, and the leader.
func setLeader(servers *Ensemble, port *clientPort, address string) {
	servers.Table.Rows[1].ClientPort = netip.MustParseAddrPort(address).Port()
	port.forwardTo(servers.startUpstream(2))
	<-port.leader.Load().probed
}

// TestProxyRejectsAnAddressThatIsNotTheLeaders: with another clientPort on each server of one machine, the leader's address seems to be this server's own.
func TestProxyRejectsAnAddressThatIsNotTheLeaders(t *testing.T) {
	servers, port := proxyWithLeader(t, nil)
	closed := fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])
	idle := startProxy(t, wire.ServerStatus{}, nil, monitor.Options{Words: []string{"srvr"}}) // answers like a leader with leaderServes=no
	for address, want := range map[string]string{port.address: "own port", closed: "refused", embedded.Start(t): "not the ZooKeeper that leads",
		idle.address: "leaderServes=no"} {
		setLeader(servers, port, address)
		if port.status().Mode == monitor.ReadWrite || !strings.Contains(port.status().Self.Why, want) {
			t.Errorf("it serves: %t, and says %q, want %q", port.status().Mode == monitor.ReadWrite, port.status().Self.Why, want)
		}
	}
	servers.Table.Rows[1].ClientPort = 0
	mistakes, warnings := servers.CheckProxyImpact(t.Context(), &replace.Survey{Schemes: map[string]string{"ip": "/a"}}, true)
	if !strings.Contains(mistakes.Error(), "server 2 does not accept clients at") || !strings.Contains(warnings.Error(), "scheme ip") {
		t.Errorf("config check says %q and %q", mistakes, warnings)
	}
}

// TestKerberosClientsAreRefused: that must happen before the handshake, and 'config check' fails unless the operator
// confirms that it does no harm.
func TestKerberosClientsAreRefused(t *testing.T) {
	servers, port := proxyWithLeader(t, nil)
	for principal, rejected := range map[string]bool{"zookeeper/zk1.example.org@R": true, "zookeeper@R": false} {
		servers.Config.SASL.Principal = principal
		setLeader(servers, port, startEchoServer(t))
		c, err := net.Dial("tcp", port.address)
		require.NoError(t, err)
		if isForwarded(c, []byte{0, 0, 0, 45}) == rejected || port.status().Mode != monitor.ReadWrite {
			t.Errorf("%s: a client should be turned away: %t; the server says %q", principal, rejected, port.status().Self.Why)
		}
		_ = c.Close()
		refused, _ := servers.CheckProxyImpact(t.Context(), &replace.Survey{}, false)
		confirmed, warnings := servers.CheckProxyImpact(t.Context(), &replace.Survey{}, true)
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
		servers, port := proxyWithLeader(t, managers["own"].Server())
		l := managers[name].Listener(listenLoopback(t), true)
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				if _, err := io.ReadFull(c, make([]byte, 4)); err == nil {
					_, _ = io.WriteString(c, "Mode: leader\n")
				}
				_ = c.Close()
			}
		}()
		setLeader(servers, port, l.Addr().String())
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

// TestClientHosts: a server line can name another host for clients than for servers.
func TestClientHosts(t *testing.T) {
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	text := "dataDir=" + filepath.Dir(file) + "\nserver.1=a:2888:3888;0.0.0.0:2181\nserver.2=b:2888:3888;clients.b:2182\nserver.3=c:2888:3888;2183\n"
	require.NoError(t, errors.Join(os.WriteFile(file, []byte(text), 0o600), os.WriteFile(filepath.Dir(file)+"/myid", []byte("1"), 0o600)))
	c, table, _, err := config.Launch{}.LoadZooCfg(file)
	require.NoError(t, err)
	e := Ensemble{Config: c, Table: table}
	for i, want := range []string{"a:2181", "clients.b:2182", "c:2183"} {
		if got, _ := e.ClientAddresses(&table.Rows[i]); got != want {
			t.Errorf("the clients of server %d are passed on to %s, not %s", i+1, got, want)
		}
	}
}

func TestSecurePortsOfOtherServers(t *testing.T) {
	file := filepath.Join(t.TempDir(), "zoo.cfg")
	text := "dataDir=" + filepath.Dir(file) + "\nserver.1=a:1:2;2181\nserver.2=b:1:2;2182;2282\nserver.3=c:1:2;;tls.c:2283\nserver.4=d:1:2\n"
	require.NoError(t, errors.Join(os.WriteFile(file, []byte(text), 0o600), os.WriteFile(filepath.Dir(file)+"/myid", []byte("1"), 0o600)))
	c, table, _, err := config.Launch{}.LoadZooCfg(file)
	require.NoError(t, err)
	c.TLS.Address = ":2281"
	e := Ensemble{Config: c, Table: table, ClientAddress: c.ClientAddress}
	for i, want := range [][2]string{{"a:2181", "a:2281"}, {"b:2182", "b:2282"}, {"tls.c:2283", "tls.c:2283"}, {"d:2181", "d:2281"}} {
		plain, encrypted := e.ClientAddresses(&table.Rows[i])
		require.Equal(t, want, [2]string{plain, encrypted})
	}
}
