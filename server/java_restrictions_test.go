package server

import (
	"crypto/tls"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/node"
)

// resolveIn returns the plan and the options of server 1 with a zoo.cfg in a directory.
func resolveIn(t *testing.T, dir, lines string) (*Plan, node.Options) {
	t.Helper()
	writeFiles(t, dir, map[string]string{"myid": "1", "zoo.cfg": "dataDir=" + filepath.ToSlash(dir) + "\nclientPort=2181\n" + lines})
	p, err := Resolve(Flags{ZooCfg: filepath.Join(dir, "zoo.cfg")})
	require.NoError(t, err)
	o, err := newProcess(p).loadNodeOptions(zerolog.Nop())
	require.NoError(t, err)
	return p, o
}

func TestServersKeepIPv6IfAMemberNeedsIt(t *testing.T) {
	t.Setenv("SERVER_JVMFLAGS", "-Djava.net.preferIPv4Stack=true")
	for other, want := range map[string]resolver.Stack{"127.0.0.2": resolver.IPv4Stack, "[::1]": resolver.DualStack} {
		_, o := resolveIn(t, t.TempDir(), "initLimit=5\nsyncLimit=2\nquorumListenOnAllIPs=true\nserver.1=127.0.0.1:1:2\nserver.2="+other+":3:4")
		require.Equal(t, want, o.PeerStack, other)
		l, err := o.Stack.Listen(":0")
		require.NoError(t, err)
		require.Equal(t, "0.0.0.0", l.Addr().(*net.TCPAddr).IP.String())
		require.NoError(t, l.Close())
	}
}

const clientTLSLines = "secureClientPort=2281\nssl.keyStore.location=here.pem\nssl.trustStore.location=ca.pem\n"

func makeHostCertificates(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{
		{File: "here.pem", Name: "here", Hosts: []string{"127.0.0.1"}},
		{File: "elsewhere.pem", Name: "elsewhere", Hosts: []string{"192.0.2.1"}},
	}))
	return dir
}

// handshakeOf returns the result of a server's handshake with a client.
func handshakeOf(t *testing.T, client *certificates.Manager, server *tls.Config) error {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	require.NoError(t, err)
	defer l.Close()
	go func() {
		if nc, err := client.Dial(t.Context(), "tcp", l.Addr().String()); err == nil {
			nc.Close()
		}
	}()
	nc, err := l.Accept()
	require.NoError(t, err)
	defer nc.Close()
	return nc.(*tls.Conn).HandshakeContext(t.Context())
}

func TestClientHostnameVerification(t *testing.T) {
	dir := makeHostCertificates(t)
	const on = "ssl.clientHostnameVerification=true\n"
	for _, c := range []struct {
		lines, file string
		admits      bool
	}{
		{"", "elsewhere.pem", true},
		{on, "here.pem", true},
		{on, "elsewhere.pem", false},
		{on + "ssl.hostnameVerification=false", "elsewhere.pem", true},
	} {
		_, o := resolveIn(t, dir, clientTLSLines+c.lines)
		own, err := certificates.New(certificates.Options{Certificate: filepath.Join(dir, c.file), Trusted: filepath.Join(dir, "ca.pem")})
		require.NoError(t, err)
		err = handshakeOf(t, own, o.TLS.Config)
		require.Equal(t, c.admits, err == nil, "%+v: %v", c, err)
	}
}

func TestUnmetProtectionStopsOnlyATakeover(t *testing.T) {
	dir := makeHostCertificates(t)
	p, o := resolveIn(t, dir, clientTLSLines+"ssl.authProvider=custom")
	require.ErrorContains(t, p.Warnings, "ssl.authProvider=custom")
	require.NoError(t, newProcess(p).takeOverZooKeeperDataIfAny(t.Context(), &o, nil), "without ZooKeeper's data")

	require.NoError(t, os.Mkdir(filepath.Join(dir, "version-2"), 0o755))
	writeFiles(t, dir, map[string]string{"version-2/snapshot.1": "data"})
	require.ErrorContains(t, newProcess(p).takeOverZooKeeperDataIfAny(t.Context(), &o, nil), "ssl.authProvider=custom")
}
