package clients

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// secured starts three servers that speak TLS to each other. Clients may use TLS. The certificates are in key stores that
// openssl and keytool have made in dir.
func secured(t *testing.T) (c *processes.Cluster, dir string) {
	t.Helper()
	keytool, openssl := processes.NeedProgram(t, "keytool"), processes.NeedProgram(t, "openssl")
	dir = makeCertificates(t)
	importCA := keytool + " -importcert -noprompt -alias ca -file ca.pem -storepass changeit -keystore "
	for _, args := range []string{
		openssl + " pkcs12 -export -in server-1.pem -out server.p12 -passout pass:changeit",
		openssl + " pkcs12 -export -in client.pem -out client.p12 -passout pass:changeit",
		importCA + "ca.jks -storetype JKS",
		importCA + "ca.p12 -storetype PKCS12",
	} {
		f := strings.Fields(args)
		cmd := command(t, f[0], f[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", args, err, out)
		}
	}
	stores := func(trusted string) string {
		return fmt.Sprintf("certificate = %q\npassword = \"changeit\"\ntrusted = %q\ntrusted_password = \"changeit\"\n",
			filepath.Join(dir, "server.p12"), filepath.Join(dir, trusted))
	}
	return processes.NewWith(t, 3, "[x509]\nenabled = true\n[tls]\nunified = true\nclients = \"want\"\n"+
		stores("ca.jks")+"[server_tls]\nenabled = true\n"+stores("ca.p12")), dir
}

// secureJava returns the flags for a Java client that uses these certificates.
func secureJava(dir string) []string {
	args := []string{"-Dzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty",
		"-Dzookeeper.client.secure=true"}
	for store, file := range map[string]string{"keyStore": "client.p12", "trustStore": "ca.jks"} {
		args = append(args, fmt.Sprintf("-Dzookeeper.ssl.%s.location=%s", store, filepath.Join(dir, file)),
			fmt.Sprintf("-Dzookeeper.ssl.%s.password=changeit", store))
	}
	return args
}

const kazooSecure = `
import sys
from kazoo.client import KazooClient
d = sys.argv[2]
k = KazooClient(hosts=sys.argv[1], use_ssl=True, verify_certs=True, ca=d + "/ca.pem",
                certfile=d + "/client.pem", keyfile=d + "/client.pem")
k.start(timeout=30)
k.create("/kazoo", b"x" * 500000)
assert len(k.get("/kazoo")[0]) == 500000
print("finished")
k.stop()
`

// TestClientsWithTLS checks TLS on the ports for clients and servers with kazoo, ZooKeeper's own client and others.
func TestClientsWithTLS(t *testing.T) {
	python := processes.NeedPython(t, "kazoo")
	jars := processes.NeedJavaClients(t)
	cluster, dir := secured(t)
	servers := strings.Join(cluster.Addresses(), ",")
	t.Run("kazoo", func(t *testing.T) { mustFinish(t, command(t, python, "-c", kazooSecure, servers, dir)) })
	t.Run("C", func(t *testing.T) {
		files := strings.Join([]string{dir + "/ca.pem", dir + "/client.pem", dir + "/client.pem", "none"}, ",")
		serve(t, command(t, cClient(t), servers, files), restarts(cluster))
	})
	t.Run("Java", func(t *testing.T) {
		args := append(secureJava(dir), "org.apache.zookeeper.ZooKeeperMain", "-waitforconnection", "-timeout", "30000",
			"-server", servers)
		shell := command(t, "java", java(jars, args...)...)
		wantAll(t, typeInto(t, shell, "create /java data", "whoami"), "Created /java", "CN=client")
	})
	// If the client misses the end of its connection, it keeps writing, and the drain runs out of time.
	t.Run("Java on a server that stops", func(t *testing.T) {
		server := cluster.Servers[0]
		args := append(secureJava(dir), "BusyWriter", server.Client)
		newest := processes.ZooKeeperFromMaven(t, processes.NewestZooKeeper) // Debian's client notices the alert
		writer := command(t, "java", java(processes.Compile(t, newest, "BusyWriter.java"), args...)...)
		serve(t, writer, map[string]func(string){"stop": func(string) {
			server.Signal(syscall.SIGTERM)
			server.Wait()
		}})
		cluster.Start(server)
		cluster.AwaitServing(server)
		require.NotContains(t, server.ReadLog(), "may or may not be carried out")
	})
	t.Run("Curator", func(t *testing.T) { testCurator(t, cluster, secureJava(dir)...) })
	t.Run("go-zookeeper", func(t *testing.T) {
		k, err := certificates.New(certificates.Options{Certificate: dir + "/client.pem", Trusted: dir + "/ca.pem"})
		require.NoError(t, err)
		dial := func(network, address string, limit time.Duration) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			return k.Dial(ctx, network, address)
		}
		z, _, err := zk.Connect(cluster.Addresses(), 20*time.Second, zk.WithLogger(silent), zk.WithDialer(dial))
		require.NoError(t, err)
		defer z.Close()
		acl := []zk.ACL{{Perms: zk.PermAll, Scheme: "x509", ID: "CN=client"}}
		_, err = z.Create("/go", []byte("mine"), 0, acl)
		require.NoError(t, err)
		if data, _, err := z.Get("/go"); err != nil || string(data) != "mine" {
			t.Errorf("a node that only this certificate may read: %q, %v", data, err)
		}
	})
	t.Run("zabkeeper cli", func(t *testing.T) {
		out, err := processes.Run("cli", "--ca", dir+"/ca.pem", "--cert", dir+"/client.pem", servers, "whoami")
		assert.NoError(t, err)
		wantAll(t, out, "x509: CN=client")
	})
	t.Run("without TLS, while a server restarts", func(t *testing.T) {
		k := cluster.Connect(t)
		cluster.Restart(cluster.AwaitLeader())
		_, err := k.Create(t.Context(), "/plain", nil, client.CreateOptions{})
		assert.NoError(t, err)
	})
}
