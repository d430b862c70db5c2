//go:build linux

package faults

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// encryption is what the connections between servers, and those of the load, use.
type encryption string

const (
	withoutTLS   encryption = "plain sockets"
	withTLS      encryption = "TLS"
	unifiedPorts encryption = "TLS on unified ports"
)

// encryptionOf lets three consecutive seeds try all kinds in each scenario.
func encryptionOf(s *scenario) encryption {
	all := []encryption{unifiedPorts, withTLS, withoutTLS}
	return all[(*seedFlag+uint64(s.number))%uint64(len(all))]
}

// The client port also accepts plain connections, for the commands and the checks.
const encryptedSettings = `
[server_tls]
enabled = true
unified = %[1]t
certificate = %[2]q
trusted = %[3]q
[tls]
unified = true
certificate = %[2]q
trusted = %[3]q
`

// encrypt returns the settings for the chosen encryption, unless the scenario has its own. All servers
// share one certificate, so that scenarios can add further ones.
func (f *fixture) encrypt(specs []processes.Spec) (settings string) {
	if f.encryption == "" || f.certificates != "" {
		return ""
	}
	f.Logf("this seed chooses %s", f.encryption)
	if f.encryption == withoutTLS {
		return ""
	}
	dir := f.TempDir()
	f.certificates = filepath.Join(dir, "tls")
	nodes := filepath.Join(dir, "nodes")
	require.NoError(f, os.WriteFile(nodes, []byte("1 127.0.0.1 1 2 3\n"), 0o644))
	args := []string{processes.Binary, "cert", "--nodes", nodes, "--dir", f.certificates}
	for _, s := range specs {
		args = append(args, "--host", s.Host, "--host", cmp.Or(s.Name, s.Host))
	}
	processes.Must(f, args...)
	f.encryptLoad()
	own := filepath.Join(f.certificates, "server-1.pem")
	return fmt.Sprintf(encryptedSettings, f.encryption == unifiedPorts, own, f.authorityFile())
}

// encryptLoad lets the load connect with TLS.
func (f *fixture) encryptLoad() {
	dialer := tls.Dialer{Config: f.clientTLS()}
	f.dial = func(ctx context.Context, address string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", address)
	}
}
