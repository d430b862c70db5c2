package migration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// roleSettings give each role a certificate with one usage, and an authority of its own. So no store can stand in for another.
const roleSettings = `tickTime=2000
initLimit=20
syncLimit=10
maxSessionTimeout=60000
reconfigEnabled=true
4lw.commands.whitelist=*
ssl.keyStore.location=DIR/server.pem
ssl.trustStore.location=DIR/servers-cert.pem
ssl.client.keyStore.location=DIR/server-as-client.pem
ssl.server.trustStore.location=DIR/clients-cert.pem
sslQuorum=true
ssl.quorum.keyStore.location=DIR/acceptor.pem
ssl.quorum.trustStore.location=DIR/acceptors-cert.pem
ssl.quorum.client.keyStore.location=DIR/dialer.pem
ssl.quorum.server.trustStore.location=DIR/dialers-cert.pem
`

// roleCertificates are the certificates of the servers, and of the clients that try to connect.
var roleCertificates = []struct{ name, authority, usage string }{
	{"server", "servers", "serverAuth"},
	{"server-as-client", "clients", "clientAuth"},
	{"acceptor", "acceptors", "serverAuth"},
	{"dialer", "dialers", "clientAuth"},
	{"application", "clients", "clientAuth"},
	{"wrong-usage", "clients", "serverAuth"},
	{"client-of-servers", "servers", "clientAuth"},
	{"client-of-acceptors", "acceptors", "clientAuth"},
}

// TestCertificatesForEachRole: three of the newest ZooKeepers, with TLS only and a certificate for each role, are replaced under
// writes, grow to five, and go back by a backup. At each step, every server admits the clients that ZooKeeper admitted, and no others.
func TestCertificatesForEachRole(t *testing.T) {
	t.Parallel()
	e := newRoleEnsemble(t)
	three := e.servers[:3]
	for _, s := range three {
		e.configure(s, three)
		e.runZooKeeper(s)
	}
	e.await(three...)
	admitted := e.admittedBy(three[0])
	require.Equal(t, []string{"server-as-client", "application"}, admitted)
	session := e.connect(three...)
	lock, err := session.Create(t.Context(), "/lock", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	writer := writes.Start(t, session, "/write-", 10*time.Millisecond)
	check := func(step string, servers []*processes.Server) {
		t.Helper()
		e.await(servers...)
		for _, s := range servers {
			// An election may turn a client away for a moment, but never let another one in.
			processes.Eventually(t, fmt.Sprintf("server %d admits %v %s", s.ID, admitted, step), func() bool {
				now := e.admittedBy(s)
				require.Subset(t, admitted, now, "server %d, %s", s.ID, step)
				return slices.Equal(admitted, now)
			})
		}
	}

	for _, s := range e.leaderLast(three) {
		writer.Await(20)
		run(t, "config", "check", "--zoocfg", s.ZooCfg)
		s.End(time.Minute)
		e.runZabkeeper(s)
		check(fmt.Sprintf("after server %d was replaced", s.ID), three)
	}

	writer.Await(20)
	for _, s := range e.servers[3:] {
		e.configure(s, append(slices.Clip(three), s))
		e.runZabkeeper(s)
		processes.Eventually(t, fmt.Sprintf("server %d answers", s.ID), func() bool { return e.srvr(s) != "" })
	}
	require.Contains(t, e.command("node", "add", e.servers[3].Client, e.servers[4].Client), "5 voters")
	check("with five voters", e.servers)
	for _, s := range e.servers { // a server opens the ports of its line only when it starts
		writer.Await(20)
		s.End(time.Minute)
		e.runZabkeeper(s)
		check(fmt.Sprintf("after a restart of server %d", s.ID), e.servers)
	}
	writer.Check(session)
	_, stat, err := session.Get(t.Context(), lock)
	require.NoError(t, err)
	require.Equal(t, session.SessionID(), stat.EphemeralOwner, "the session continues")

	e.goBack()
	check("after the way back", e.servers)
	session = e.connect(e.servers...)
	writer.Check(session)
	acceptsWrites(t, session, "/")
	members, _, err := session.GetConfig(t.Context())
	require.NoError(t, err)
	for _, s := range e.servers {
		require.Contains(t, string(members), secureLine(s, "participant"))
	}
}

// roleEnsemble is five machines for TestCertificatesForEachRole. Their only ports for clients need TLS.
type roleEnsemble struct {
	t       *testing.T
	dir     string // with the certificates
	jars    string
	servers []*processes.Server
}

func newRoleEnsemble(t *testing.T) *roleEnsemble {
	t.Helper()
	processes.NeedProgram(t, "openssl")
	e := &roleEnsemble{t: t, dir: t.TempDir(), jars: jars(t, processes.NewestZooKeeper)}
	for _, authority := range []string{"servers", "clients", "acceptors", "dialers"} {
		e.issue(authority)
	}
	for _, c := range roleCertificates {
		e.issue(c.name, "-CA", e.file(c.authority+"-cert.pem"), "-CAkey", e.file(c.authority+".key"), "-addext", "basicConstraints=CA:FALSE",
			"-addext", "extendedKeyUsage="+c.usage, "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1")
	}
	for ports := range slices.Chunk(processes.FreePorts(t, 5*3), 3) {
		id := len(e.servers) + 1
		e.servers = append(e.servers, processes.NewServer(id, e.file(fmt.Sprint(id)), processes.Spec{Host: "127.0.0.1", Ports: [3]int(ports)}))
	}
	t.Cleanup(func() {
		for _, s := range e.servers {
			if s.Process == nil {
				continue
			}
			if s.Kill(); t.Failed() {
				t.Logf("server %d:\n%s", s.ID, s.LogTail())
			}
		}
	})
	return e
}

func (e *roleEnsemble) file(name string) string { return filepath.Join(e.dir, name) }

// issue writes NAME.key, NAME-cert.pem, and NAME.pem with both. Without flags, it makes an authority.
func (e *roleEnsemble) issue(name string, flags ...string) {
	e.t.Helper()
	processes.Must(e.t, append([]string{"openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
		"-days", "900", "-subj", "/CN=" + name, "-keyout", e.file(name + ".key"), "-out", e.file(name + "-cert.pem")}, flags...)...)
	require.NoError(e.t, os.WriteFile(e.file(name+".pem"), append(e.read(name+".key"), e.read(name+"-cert.pem")...), 0o600))
}

func (e *roleEnsemble) read(name string) []byte {
	e.t.Helper()
	data, err := os.ReadFile(e.file(name))
	require.NoError(e.t, err)
	return data
}

func secureLine(s *processes.Server, role string) string {
	return fmt.Sprintf("server.%d=%s:%d:%d:%s;;%s\n", s.ID, s.Host, s.Ports[1], s.Ports[0], role, s.Client)
}

// configure writes a server's files. The members after the third are observers.
func (e *roleEnsemble) configure(s *processes.Server, members []*processes.Server) {
	e.t.Helper()
	var lines strings.Builder
	for i, member := range members {
		role := "participant"
		if i >= 3 {
			role = "observer"
		}
		lines.WriteString(secureLine(member, role))
	}
	dynamic := filepath.Join(s.Dir, "zoo.cfg.dynamic")
	require.NoError(e.t, s.WriteZooCfg(strings.ReplaceAll(roleSettings, "DIR", e.dir)+"dataDir="+s.Data+"\ndynamicConfigFile="+dynamic+"\n"))
	require.NoError(e.t, s.WriteMyID())
	require.NoError(e.t, os.WriteFile(dynamic, []byte(lines.String()), 0o600))
}

func (e *roleEnsemble) runZooKeeper(s *processes.Server) {
	e.t.Helper()
	s.Args = s.ZooKeeperArgs(e.jars, smallJava...)
	require.NoError(e.t, s.Launch())
}

func (e *roleEnsemble) runZabkeeper(s *processes.Server) {
	e.t.Helper()
	s.Args = s.ZabkeeperArgs(processes.Binary)
	require.NoError(e.t, s.Launch())
}

// goBack follows the manual's way back after a replacement in place.
func (e *roleEnsemble) goBack() {
	e.t.Helper()
	backups, converted := e.t.TempDir(), e.file("converted")
	e.command("backup", "create", backups, "--zoocfg", e.servers[0].ZooCfg)
	for _, s := range e.servers {
		s.End(time.Minute)
	}
	run(e.t, "backup", "zookeeper", backups, converted)
	for _, s := range e.servers {
		files := filepath.Join(s.Data, "version-2")
		require.NoError(e.t, os.RemoveAll(files))
		require.NoError(e.t, os.CopyFS(files, os.DirFS(filepath.Join(converted, "version-2"))))
		e.runZooKeeper(s)
	}
}

// command runs a command of zabkeeper with the application's certificate.
func (e *roleEnsemble) command(args ...string) string {
	e.t.Helper()
	return run(e.t, append(args, "--server", e.servers[0].Client, "--ca", e.file("servers-cert.pem"), "--cert", e.file("application.pem"))...)
}

// tlsAs returns the configuration of a client that shows this certificate, whichever authorities the server names.
func (e *roleEnsemble) tlsAs(name string) *tls.Config {
	e.t.Helper()
	own, err := tls.X509KeyPair(e.read(name+"-cert.pem"), e.read(name+".key"))
	require.NoError(e.t, err)
	roots := x509.NewCertPool()
	require.True(e.t, roots.AppendCertsFromPEM(e.read("servers-cert.pem")))
	return &tls.Config{RootCAs: roots, ServerName: "localhost", MinVersion: tls.VersionTLS12,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil }}
}

func (e *roleEnsemble) connect(servers ...*processes.Server) *client.Client {
	e.t.Helper()
	o := client.Options{SessionTimeout: sessionTimeout, TLS: e.tlsAs("application")}
	for _, s := range servers {
		o.Servers = append(o.Servers, s.Client)
	}
	return processes.Connect(e.t, o)
}

// mode returns a server's role, or "" while it does not serve.
func (e *roleEnsemble) mode(s *processes.Server) string { return client.Line(e.srvr(s), "Mode: ") }

func (e *roleEnsemble) srvr(s *processes.Server) string {
	ctx, cancel := context.WithTimeout(e.t.Context(), sessionTimeout)
	defer cancel()
	dialer := tls.Dialer{Config: e.tlsAs("application")}
	answer, _ := client.Ask(ctx, dialer.DialContext, s.Client, "srvr") // an error leaves it empty
	return answer
}

// grantsSession asks a server for a session, only once. A nil config means no TLS.
func grantsSession(s *processes.Server, config *tls.Config) bool {
	conn, err := net.DialTimeout("tcp", s.Client, sessionTimeout)
	if err != nil {
		return false
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(sessionTimeout))
	if config != nil {
		conn = tls.Client(conn, config)
	}
	// After its length, a request for a new session may have only zeros. The reply is longer than an alert of TLS.
	const requestBytes, replyBytes = 29, 40
	if _, err := conn.Write(append([]byte{0, 0, 0, requestBytes}, make([]byte, requestBytes)...)); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, replyBytes))
	return err == nil
}

func (e *roleEnsemble) await(servers ...*processes.Server) {
	e.t.Helper()
	for _, s := range servers {
		processes.Within(e.t, 3*time.Minute, fmt.Sprintf("server %d serves", s.ID), func() bool {
			require.False(e.t, s.Ended(), "server %d has ended", s.ID)
			return e.mode(s) != ""
		})
	}
}

func (e *roleEnsemble) leaderLast(servers []*processes.Server) []*processes.Server {
	e.t.Helper()
	leader := slices.IndexFunc(servers, func(s *processes.Server) bool { return e.mode(s) == "leader" })
	require.GreaterOrEqual(e.t, leader, 0, "a server leads")
	return slices.Concat(servers[leader+1:], servers[:leader+1])
}

// admittedBy returns the clients that get a session from a server.
func (e *roleEnsemble) admittedBy(s *processes.Server) (admitted []string) {
	e.t.Helper()
	try := func(name string, config *tls.Config) {
		if grantsSession(s, config) {
			admitted = append(admitted, name)
		}
	}
	for _, c := range roleCertificates {
		try(c.name, e.tlsAs(c.name))
	}
	anonymous := e.tlsAs("application")
	anonymous.GetClientCertificate = nil
	try("no certificate", anonymous)
	try("no TLS", nil)
	return admitted
}
