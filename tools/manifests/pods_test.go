package manifests

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// deployment is a release of the chart, with a client that keeps writing.
type deployment struct {
	*fakeKubernetes
	certificates string                               // the directory of 'zabkeeper cert'
	keys         atomic.Pointer[certificates.Manager] // the client's; nil until it uses TLS
	client       *client.Client

	mu           sync.Mutex
	acknowledged []string
}

// TestPods takes one release through all that docs/operate/kubernetes.md describes. The client keeps its session, and every
// acknowledged write is in the tree at the end, and in the backup.
func TestPods(t *testing.T) {
	network.Need(t)
	d := &deployment{fakeKubernetes: newFakeKubernetes(t, "production"), certificates: t.TempDir()}
	d.upgrade("replicas=1")
	stop := d.keepWriting()
	for _, step := range []struct {
		name string
		do   func()
	}{
		{"three replicas", func() { d.upgrade("replicas=3") }},
		{"switch to TLS and logins", d.switchToTLS},
		{"no untrusted clients among three", d.checkUntrustedClients},
		{"five replicas, without rows in the node table", func() { d.scale(5) }},
		{"three again", func() { d.scale(3) }},
		{"renewed certificates", d.renew},
		{"an update while a pod is down", d.updateWithoutAPod},
		{"cached names", d.replaceWithCachedNames},
		{"one replica, while the API fails", func() { d.failures.Store(6); d.upgrade("replicas=1") }},
		{"a restart of the only server", func() { d.upgrade("podAnnotations.restart=now") }},
		{"no untrusted clients at one server", d.checkUntrustedClients},
		{"three with TLS", func() { d.upgrade("replicas=3") }},
	} {
		began := time.Now()
		t.Log(step.name)
		step.do()
		d.awaitWrites()
		t.Logf("took %v", time.Since(began).Round(100*time.Millisecond))
	}
	stop()
	d.checkWrites()
	d.backUpAndRestore()
	d.client = d.connect()
	d.checkWrites()
}

// connect starts a session. The client knows pod N as port N+1 of a made-up address.
func (d *deployment) connect() *client.Client {
	var servers []string
	for i := range podsMax {
		servers = append(servers, fmt.Sprint("127.0.0.1:", i+1))
	}
	return processes.Connect(d.t, client.Options{Servers: servers, SessionTimeout: 40 * time.Second,
		Dialer: func(ctx context.Context, _, server string) (net.Conn, error) {
			port, _ := strconv.Atoi(strings.TrimPrefix(server, "127.0.0.1:"))
			return d.dial(ctx, port-1, "2181", d.keys.Load())
		}})
}

// dial connects to a pod, with TLS unless keys is nil.
func (d *deployment) dial(ctx context.Context, i int, port string, keys *certificates.Manager) (net.Conn, error) {
	address := d.addressOf(i)
	if address == "" {
		return nil, syscall.ECONNREFUSED
	}
	if keys == nil {
		return new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(address, port))
	}
	return (&tls.Dialer{Config: keys.Client(d.hostOf(i))}).DialContext(ctx, "tcp", net.JoinHostPort(address, port))
}

// keepWriting creates znodes until the returned function is called, which also checks that the session has lasted.
func (d *deployment) keepWriting() (stop func()) {
	d.client = d.connect()
	session := d.client.SessionID()
	_, err := d.client.Create(d.t.Context(), "/load", nil, client.CreateOptions{})
	require.NoError(d.t, err)
	ctx, cancel := context.WithCancel(d.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; wait.For(10*time.Millisecond, ctx.Done()); i++ {
			if _, err := d.client.Create(ctx, fmt.Sprint("/load/", i), nil, client.CreateOptions{}); err == nil {
				d.mu.Lock()
				d.acknowledged = append(d.acknowledged, strconv.Itoa(i))
				d.mu.Unlock()
			}
		}
	})
	d.t.Cleanup(writer.Wait)
	return func() {
		cancel()
		writer.Wait()
		if now := d.client.SessionID(); now != session {
			d.t.Errorf("session %x became %x", session, now)
		}
	}
}

func (d *deployment) awaitWrites() {
	d.t.Helper()
	count := func() int {
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.acknowledged)
	}
	before := count()
	processes.Eventually(d.t, "writes go on", func() bool { return count() > before+1 })
}

func (d *deployment) checkWrites() {
	d.t.Helper()
	require.NoError(d.t, d.client.Sync(d.t.Context(), "/load"))
	stored, err := d.client.Children(d.t.Context(), "/load")
	require.NoError(d.t, err)
	slices.Sort(stored)
	for _, name := range d.acknowledged {
		if _, found := slices.BinarySearch(stored, name); !found {
			d.t.Fatalf("the acknowledged znode /load/%s is lost", name)
		}
	}
	d.t.Logf("all %d acknowledged writes are stored", len(d.acknowledged))
}

// makeCertificates puts a certificate for each pod into the secret "tls". None is valid for another pod.
func (d *deployment) makeCertificates() {
	var requests []certificates.Request
	for i := range podsMax {
		requests = append(requests, certificates.Request{File: certificates.ServerFile(uint32(i + 1)), Name: "server",
			Hosts: []string{d.hostOf(i), "localhost"}})
	}
	require.NoError(d.t, certificates.Make(d.certificates, time.Hour*24*365, append(requests, certificates.Request{File: "client.pem", Name: "client"})))
	d.secrets["tls"] = map[string]string{"ca.pem": d.certificate("ca.pem")}
	for _, r := range requests {
		d.secrets["tls"][r.File] = d.certificate(r.File)
	}
	d.refresh()
}

func (d *deployment) certificate(name string) string {
	return d.readFile(filepath.Join(d.certificates, name))
}

func (d *deployment) switchToTLS() {
	d.makeCertificates()
	d.upgrade("tls.secret=tls", "settings=server_tls.unified = true")
	keys, err := certificates.New(certificates.Options{Certificate: filepath.Join(d.certificates, "client.pem"),
		Trusted: filepath.Join(d.certificates, "ca.pem")})
	require.NoError(d.t, err)
	d.keys.Store(keys)
	d.upgrade("settings=server_tls.unified = true\nserver_tls.enabled = true")
	d.secrets["logins"] = map[string]string{"server.toml": "enforce_auth = [\"x509\", \"sasl\"]\n[sasl.users]\nanna = \"secret\"\n"}
	d.upgrade("settings=[tls]\nrequired = true\nclients = \"need\"", "settingsSecret=logins")
}

// checkUntrustedClients tries the client port without a certificate, and the ports for servers with that of a client.
func (d *deployment) checkUntrustedClients() {
	t := d.t
	t.Helper()
	anonymous, err := certificates.New(certificates.Options{Trusted: filepath.Join(d.certificates, "ca.pem")})
	require.NoError(d.t, err)
	for port, keys := range map[string]*certificates.Manager{"2181": anonymous, "2888": d.keys.Load(), "3888": d.keys.Load()} {
		nc, err := d.dial(t.Context(), 0, port, keys)
		if err == nil { // with TLS 1.3, the refusal follows the handshake
			require.NoError(d.t, nc.SetDeadline(time.Now().Add(time.Minute)))
			_, err = nc.Read(make([]byte, 1))
			_ = nc.Close()
		}
		if op, is := errors.AsType[*net.OpError](err); !is || op.Op != "remote error" {
			t.Errorf("port %s does not refuse the certificate: %v", port, err)
		}
	}
	if out, err := d.exec(0, "get", "/load", "--server", "localhost:2181", "--timeout", "1s"); err == nil {
		t.Errorf("a client without TLS is served: %s", out)
	}
}

func (d *deployment) renew() {
	d.makeCertificates()
	for i := range int(d.replicas.Load()) {
		file := filepath.Join(d.certificates, certificates.ServerFile(uint32(i+1)))
		renewed, err := tls.LoadX509KeyPair(file, file)
		require.NoError(d.t, err)
		processes.Eventually(d.t, "the server shows its new certificate", func() bool {
			nc, err := d.dial(d.t.Context(), i, "2181", d.keys.Load())
			require.NoError(d.t, err)
			defer nc.Close()
			return nc.(*tls.Conn).ConnectionState().PeerCertificates[0].Equal(renewed.Leaf)
		})
	}
}

// terminateNeededPod terminates a pod that the cluster cannot do without. Its server must say so, and writes must go on.
func (d *deployment) terminateNeededPod(i int, why string) {
	d.t.Helper()
	p := d.pod(i)
	p.Signal(syscall.SIGTERM)
	require.NoError(d.t, p.Await(d.t.Context(), time.Minute, func() bool { return strings.Contains(p.LogTail(), why) }))
	d.awaitWrites()
}

// recreate waits until a pod has ended by itself, and starts the next one.
func (d *deployment) recreate(i int) {
	d.t.Helper()
	processes.Eventually(d.t, "the pod ends", d.pod(i).Ended)
	d.delete(i)
	d.create(i)
	d.awaitReady(i)
}

// updateWithoutAPod changes to a secret like cert-manager's, with the names of the chart's Certificate.
func (d *deployment) updateWithoutAPod() {
	d.delete(0)
	d.apply("tls.secret=", "tls.certificate.enabled=true", "tls.certificate.issuerRef.name=ca")
	spec := d.certManagerCertificate.Spec
	require.NoError(d.t, certificates.Make(d.certificates, time.Hour*24*365,
		[]certificates.Request{{File: "issued.pem", Name: "zabkeeper", Hosts: spec.DNSNames}}))
	certificate, key, _ := strings.Cut(d.certificate("issued.pem"), "-----BEGIN PRIVATE")
	d.secrets[spec.SecretName] = map[string]string{"ca.crt": d.certificate("ca.pem"), "tls.crt": certificate,
		"tls.key": "-----BEGIN PRIVATE" + key}
	d.awaitWrites()
	d.terminateNeededPod(2, "no quorum would remain")
	d.create(0)
	d.recreate(2)
	d.rollOut()
}

// replaceWithCachedNames replaces a follower and then the leader, while the third pod still has the follower's old address.
func (d *deployment) replaceWithCachedNames() {
	leader := -1
	processes.Eventually(d.t, "all servers follow one leader", func() bool {
		out, _ := d.exec(0, "status")
		for line := range strings.Lines(out) {
			if f := strings.Fields(line); len(f) > 2 && f[2] == "leader" {
				number, _ := strconv.Atoi(f[0])
				leader = number - 1
			}
		}
		return leader >= 0 && strings.Count(out, " follower ") == 2
	})
	follower, third := (leader+1)%3, d.pod((leader+2)%3)
	third.cachesNames = true
	d.delete(follower)
	d.addressIndexes[follower] = spareAddress
	d.create(follower)
	d.awaitReady(follower)
	d.terminateNeededPod(leader, "do not reach each other")
	third.cachesNames = false
	d.refresh()
	d.recreate(leader)
}

// backUpAndRestore runs the CronJob's pod, deletes the data, and restores it in a server's pod.
func (d *deployment) backUpAndRestore() {
	d.t.Helper()
	d.apply("backup.enabled=true", "backup.claim=backups")
	job := d.newPod("zabkeeper-backup-1", d.backup.Spec.JobTemplate.Spec.Template, jobAddress)
	if out, err := job.Command(job.commandLine()...).CombinedOutput(); err != nil {
		d.t.Fatalf("the backup has failed: %v\n%s", err, out)
	}
	processes.Must(d.t, "cp", "-a", filepath.Join(job.Root, "backups"), d.pod(0).Root) // as extraVolumes would
	for _, command := range [][]string{{"deleteall", "/load"}, {"backup", "restore", "--replace", "/backups"}} {
		if out, err := d.exec(0, command...); err != nil {
			d.t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}
