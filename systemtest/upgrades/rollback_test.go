package upgrades_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestUpgradeAndRollbackWithTLS upgrades all servers from the last release, and rolls all of them back, while clients write. The
// servers use TLS with each other and with those clients, and their settings never change.
func TestUpgradeAndRollbackWithTLS(t *testing.T) {
	t.Parallel()
	for _, format := range []int{2, 3} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			old := releases.Program(t, releases.Last(t))
			tlsSettings, clientTLS := issueCertificates(t, old, t.TempDir())
			cluster := processes.Prepare(t, processes.Loopback(t, 3), timeouts.Real+settings+tlsSettings)
			cluster.Program = old
			cluster.StartAll()
			if format == 3 {
				turnOnFormat3(t, cluster)
				writeLikeKeeper(t, cluster.Servers[0].Client, "/house")
			}
			load := startLoadWith(t, cluster, clientTLS)
			load.awaitProgress("with the last release")

			for _, program := range []string{processes.Binary, old} {
				for _, s := range cluster.Servers {
					awaitMayStop(t, s)
					replace(t, cluster, s, program)
					load.awaitProgress("after server %d runs %s", s.ID, filepath.Base(program))
				}
				sameTrees(t, cluster)
			}
			load.finish()
			cluster.SameHistories()
		})
	}
}

// issueCertificates returns the settings of servers on this machine, and those of a client. The port for clients also accepts
// plain connections, which the test's own commands use.
func issueCertificates(t *testing.T, program, dir string) (settings string, client *tls.Config) {
	t.Helper()
	table := filepath.Join(dir, "nodes")
	require.NoError(t, os.WriteFile(table, []byte("1 127.0.0.1 7101 7201 2181\n"), 0o600))
	processes.Must(t, program, "cert", "--nodes", table, "--dir", dir)
	ca, own := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "client.pem")
	files := fmt.Sprintf("certificate = %q\ntrusted = %q\n", filepath.Join(dir, "server-1.pem"), ca)

	certificate, err := tls.LoadX509KeyPair(own, own)
	require.NoError(t, err)
	authority, err := os.ReadFile(ca)
	require.NoError(t, err)
	client = &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	require.True(t, client.RootCAs.AppendCertsFromPEM(authority))
	return "[tls]\nunified = true\n" + files + "[server_tls]\nenabled = true\n" + files, client
}
