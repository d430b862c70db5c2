package upgrades_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestUpgradeAndRollbackWithTLS upgrades all servers from the last release, and rolls all of them back, while clients write. The
// servers use TLS with each other and with those clients, and their settings never change. A continuous backup of each release runs
// throughout.
func TestUpgradeAndRollbackWithTLS(t *testing.T) {
	t.Parallel()
	for _, format := range []int{2, 3} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			old := releases.Program(t, releases.Last(t))
			keys := t.TempDir()
			tlsSettings, clientTLS := issueCertificates(t, old, keys)
			cluster := processes.Prepare(t, processes.Loopback(t, 3), timeouts.Real+settings+tlsSettings)
			cluster.Program = old
			cluster.StartAll()
			if format == 3 {
				turnOnFormat3(t, cluster)
				writeLikeKeeper(t, cluster.Servers[0].Client, "/house")
			}
			archives := []string{startArchive(t, old, keys, cluster), startArchive(t, processes.Binary, keys, cluster)}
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
			for _, folder := range archives {
				load.requireArchived(folder)
			}
		})
	}
}

// startArchive starts a continuous backup, and returns its folder once that has a backup.
func startArchive(t *testing.T, program, keys string, cluster *processes.Cluster) (folder string) {
	t.Helper()
	folder = t.TempDir()
	cmd := exec.Command(program, "backup", "create", "--continuous", "--tls", keys, folder, strings.Join(cluster.Addresses(), ","))
	job, err := process.Start(cmd, filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() {
		if job.Kill(); t.Failed() {
			t.Logf("the backup of %s:\n%s", filepath.Base(program), job.LogTail())
		}
	})
	processes.Eventually(t, "there is a backup", func() bool { return len(backupsIn(folder)) > 0 })
	return folder
}

func backupsIn(folder string) []string {
	names, _ := filepath.Glob(filepath.Join(folder, "2*")) // the pattern is valid
	return names
}

// requireArchived checks that a folder has one continuous backup, with every acknowledged write. After a gap, there would be two.
func (l *load) requireArchived(folder string) {
	l.t.Helper()
	processes.Eventually(l.t, "every write is archived", func() bool {
		require.Len(l.t, backupsIn(folder), 1)
		out, _ := processes.Run("backup", "show", folder) // a failure shows no znodes
		archived := map[string]bool{}
		for _, text := range strings.Split(out, `"`) {
			archived[text] = true
		}
		return !slices.ContainsFunc(l.writers[:], func(w *writes.Writer) bool {
			return slices.ContainsFunc(w.Acknowledged(), func(path string) bool { return !archived[path] })
		})
	})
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
