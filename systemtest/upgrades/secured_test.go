package upgrades_test

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// dialLikeBalancer opens a plain connection that a server does not take for one from its own machine.
func dialLikeBalancer(ctx context.Context, network, address string) (net.Conn, error) {
	nc, err := new(net.Dialer).DialContext(ctx, network, address)
	if err == nil {
		_, err = io.WriteString(nc, wire.Routed)
	}
	return nc, err
}

// TestUpgradeWithTLSFlagAndLogins upgrades a cluster that has --tls, required logins, and a client without TLS. It
// removes tls.unified once that client is gone. Backups work after every step.
func TestUpgradeWithTLSFlagAndLogins(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, releases.Last(t))
	dir, backups := t.TempDir(), t.TempDir()
	_, clientTLS := issueCertificates(t, old, dir)
	specs := processes.Loopback(t, 3)
	for i := range specs {
		specs[i].Flags = []string{"--tls", dir}
	}
	const logins = settings + "enforce_auth = ['sasl', 'x509']\nsasl.users.app = 'long password'\n"
	cluster := processes.Prepare(t, specs, timeouts.Real+logins+"tls.unified = true\n")
	cluster.Program = old
	cluster.StartAll()

	login := &client.SASL{User: "app", Password: "long password"}
	startWriter := func(parent string, o client.Options) *writes.Writer {
		o.Servers, o.SessionTimeout = cluster.Addresses(), 40*time.Second
		session := processes.Connect(t, o)
		_, err := session.Create(t.Context(), parent, nil, client.CreateOptions{})
		require.NoError(t, err)
		return writes.Start(t, session, parent+"/", 0)
	}
	encrypted := startWriter("/encrypted", client.Options{TLS: clientTLS})
	plain := startWriter("/plain", client.Options{Dialer: dialLikeBalancer, SASL: login})
	restartAll := func(writers ...*writes.Writer) {
		for _, s := range cluster.Servers {
			processes.Eventually(t, "the server may stop", func() bool {
				_, err := processes.Run("status", s.Client, "--may-stop", s.Client, "--ca", filepath.Join(dir, "ca.pem"),
					"--cert", filepath.Join(dir, "client.pem"))
				return err == nil
			})
			replace(t, cluster, s, processes.Binary)
			for _, w := range writers {
				w.Await(100)
				require.NoError(t, w.Err())
			}
			for _, program := range []string{old, processes.Binary} {
				processes.Must(t, program, "backup", "create", "--tls", dir, backups, s.Client)
			}
		}
	}

	restartAll(encrypted, plain)
	plain.Stop()

	cluster.Configure(timeouts.Real + logins)
	restartAll(encrypted)
	processes.Must(t, processes.Binary, "backup", "verify", backups)
	out, err := processes.Run("balance", "--server", cluster.Servers[0].Client, "--listen", "127.0.0.1:0")
	require.Error(t, err)
	require.Contains(t, out, "add --encrypt")
	for _, s := range cluster.Servers {
		reply, err := client.Ask(t.Context(), dialLikeBalancer, s.Client, "dump")
		require.NoError(t, err)
		require.Contains(t, reply, "must use TLS")

		reader := processes.Connect(t, client.Options{Servers: []string{s.Client}, SASL: login})
		encrypted.Check(reader)
		plain.Check(reader)
	}
}
