package members

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestCertificateOfANewMember replaces a server by one whose host is in no running server's node table. On loopback, its connections
// come from 127.0.0.1, for which its certificate is not valid. So the others can only know it as a member.
func TestCertificateOfANewMember(t *testing.T) {
	t.Parallel()
	hosts, dir := newHosts(t, 4), t.TempDir()
	start := func(h *host, number string, table ...*host) {
		t.Helper()
		request := certificates.Request{File: "server-" + number + ".pem", Name: number, Hosts: []string{h.Host}}
		require.NoError(t, certificates.Make(dir, 365*24*time.Hour, []certificates.Request{request}))
		h.serve("--id", number, h.nodesFlag(table...), "--tls", dir)
	}
	for i, number := range []string{"1", "2", "3"} {
		start(hosts[i], number, hosts[:3]...)
	}
	for _, h := range hosts[:3] {
		h.awaitServing()
	}
	hosts[2].lose()
	hosts[0].awaitServing()
	successor := hosts[3]
	start(successor, "3", hosts[0], hosts[1], successor)
	successor.awaitAnswer()
	processes.Must(t, processes.Binary, "node", "replace", "--server", hosts[0].Client, successor.Client)
	successor.awaitServing()
}
