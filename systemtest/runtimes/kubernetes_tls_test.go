package runtimes

import (
	"crypto/tls"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestKubernetesTLS secures a running cluster, and then uses it as the manual describes. A client keeps its session throughout.
func TestKubernetesTLS(t *testing.T) {
	r := newRelease(t, "tls")
	r.install("replicas=1")
	writer := r.startWriter()
	r.step("three replicas")
	r.upgrade("--set replicas=3")
	r.step("the switch to TLS")
	r.switchToTLS()
	r.checkUntrustedClients()
	r.step("a renewed certificate")
	r.renew()

	r.step("one replica")
	r.upgrade("--set replicas=1")
	r.upgradeWith("settings: |\n  tls = {required = true, clients = 'need'}")
	r.checkUntrustedClients()
	r.upgradeWith(r.issueSecret() + fromManual(t, "kubernetes.md", "required = true"))
	r.step("three replicas, of which Helm knows one")
	r.run("kubectl scale statefulset zabkeeper --replicas 3")
	r.settle()
	r.upgrade("--set replicas=3,backup.enabled=true,backup.claim=backups,backup.schedule=@yearly")
	r.check(writer)

	r.step("a backup and a restore")
	r.backUp()
	r.run("kubectl exec zabkeeper-0 -- zabkeeper deleteall /go")
	r.restore()
	writer.Check(r.connect())
}

// makeCertificate returns the manual's commands for a certificate and its secret.
func (r *release) makeCertificate() string {
	return strings.ReplaceAll(fromManual(r.t, "kubernetes.md", "zabkeeper cert"), ".default", "."+r.namespace)
}

func (r *release) tlsFile(name string) string { return filepath.Join(r.dir, "tls", name) }

func (r *release) loadKeys(certificate string) *certificates.Manager {
	r.t.Helper()
	keys, err := certificates.New(certificates.Options{Certificate: certificate, Trusted: r.tlsFile("ca.pem")})
	require.NoError(r.t, err)
	return keys
}

func (r *release) switchToTLS() {
	r.t.Helper()
	r.run(r.makeCertificate())
	require.NoError(r.t, certificates.Make(r.tlsFile(""), 24*time.Hour, []certificates.Request{{File: "client.pem", Name: "client"}}))
	_, err := r.try("helm upgrade zabkeeper " + chart + " --reuse-values --set tls.secret=zabkeeper-tls")
	require.ErrorContains(r.t, err, "do not use TLS yet")
	r.upgradeWith("tls: {secret: zabkeeper-tls}\nsettings: |\n  tls.unified = true\n  server_tls.unified = true")
	r.keys.Store(r.loadKeys(r.tlsFile("client.pem")))
	r.upgradeWith("settings: |\n  tls.unified = true\n  server_tls.unified = true\n  server_tls.enabled = true")
	r.upgradeWith(fromManual(r.t, "kubernetes.md", "required = true") + "\n" + r.prepareRestore())
}

func (r *release) podAddress(port string) string {
	r.t.Helper()
	return net.JoinHostPort(r.run("kubectl get pod zabkeeper-0 -o jsonpath={.status.podIP}"), port)
}

// checkUntrustedClients tries the client port without a certificate, and the ports for servers with that of a client.
func (r *release) checkUntrustedClients() {
	t := r.t
	t.Helper()
	for port, keys := range map[string]*certificates.Manager{"2181": r.loadKeys(""), "2888": r.keys.Load(), "3888": r.keys.Load()} {
		nc, err := r.dial(t.Context(), r.podAddress(port), keys)
		if err == nil { // with TLS 1.3, the refusal follows the handshake
			require.NoError(t, nc.SetDeadline(time.Now().Add(time.Minute)))
			_, err = nc.Read(make([]byte, 1))
			_ = nc.Close()
		}
		require.ErrorContains(t, err, "remote error", "port %s", port)
	}
	_, err := r.try("zabkeeper get /go --timeout 1s --server " + r.podAddress("2181"))
	require.Error(t, err, "a client without TLS is served")
}

// renew replaces the certificate in the secret, and waits until a running server shows it.
func (r *release) renew() {
	r.t.Helper()
	r.run(strings.Replace(r.makeCertificate(), "kubectl create", "kubectl delete secret zabkeeper-tls; kubectl create", 1))
	r.run("kubectl annotate pod zabkeeper-0 renewed=now") // or the kubelet would look only once a minute
	renewed, err := tls.LoadX509KeyPair(r.tlsFile("server-1.pem"), r.tlsFile("server-1.pem"))
	require.NoError(r.t, err)
	address := r.podAddress("2181")
	processes.Within(r.t, patience, "the server shows its new certificate", func() bool {
		nc, err := r.dial(r.t.Context(), address, r.keys.Load())
		require.NoError(r.t, err)
		defer nc.Close()
		return nc.(*tls.Conn).ConnectionState().PeerCertificates[0].Equal(renewed.Leaf)
	})
}

// issueSecret puts the certificate into a secret like cert-manager's, and returns the values that use it.
func (r *release) issueSecret() string {
	r.t.Helper()
	r.run(`openssl x509 -in tls/server-1.pem -out tls.crt
		openssl pkey -in tls/server-1.pem -out tls.key
		kubectl create secret generic issued --from-file tls.crt --from-file tls.key --from-file ca.crt=tls/ca.pem`)
	return "tls: {secret: issued}\n"
}
