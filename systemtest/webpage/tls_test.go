package webpage

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestClusterWithRequiredTLS checks that the page reaches servers that accept only clients with certificates, and that neither the
// page nor top sets off a warning.
func TestClusterWithRequiredTLS(t *testing.T) {
	dir := t.TempDir()
	table := filepath.Join(dir, "nodes")
	require.NoError(t, os.WriteFile(table, []byte("1 127.0.0.1 7101 7201 2181\n"), 0o600))
	processes.Must(t, processes.Binary, "cert", "--nodes", table, "--dir", dir)
	page := fmt.Sprint("127.0.0.1:", processes.FreePorts(t, 1)[0])
	specs := processes.Loopback(t, 3)
	specs[0].Settings = fmt.Sprintf("admin.address = %q\n", page)
	cluster := processes.Prepare(t, specs, timeouts.Real+fmt.Sprintf("[tls]\nrequired = true\nclients = \"need\"\ncertificate = %q\ntrusted = %q\n",
		filepath.Join(dir, "server-1.pem"), filepath.Join(dir, "ca.pem")))
	for _, s := range cluster.Servers {
		cluster.Start(s)
	}

	var answer struct {
		Servers []struct{ Mode string }
		Verdict diagnosis.Verdict
	}
	ask := func() (modes []string) {
		r, err := http.Get("http://" + page + "/api/cluster")
		if err != nil {
			return nil
		}
		defer r.Body.Close()
		answer.Servers = nil
		_ = json.NewDecoder(r.Body).Decode(&answer) // after an error, there are no modes
		for _, s := range answer.Servers {
			modes = append(modes, s.Mode)
		}
		return modes
	}
	processes.Eventually(t, "the page shows a healthy cluster", func() bool {
		modes := ask()
		slices.Sort(modes)
		return slices.Equal(modes, []string{"follower", "follower", "leader"}) && answer.Verdict.Level == diagnosis.OK
	})
	for range 5 {
		processes.Must(t, processes.Binary, "top", strings.Join(cluster.Addresses(), ","), "--timeout", "30s",
			"--ca", filepath.Join(dir, "ca.pem"), "--cert", filepath.Join(dir, "client.pem"))
	}
	for _, s := range cluster.Servers {
		if strings.Contains(s.ReadLog(), "TLS handshake failed") {
			t.Errorf("server %d warns of a TLS handshake", s.ID)
		}
	}

	cluster.Servers[2].Signal(syscall.SIGSTOP)
	processes.Eventually(t, "a frozen server does not answer, and nothing more", func() bool {
		modes := ask()
		silent := func(f diagnosis.Finding) bool { return f.Server == 3 && f.Code == diagnosis.NoAnswer }
		return len(modes) == 3 && modes[2] == "down" && slices.ContainsFunc(answer.Verdict.Findings, silent)
	})
}
