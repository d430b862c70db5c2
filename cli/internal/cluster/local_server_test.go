package cluster

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

func TestOwnServer(t *testing.T) {
	const (
		member   = "id = 2\nnodes = \"nodes.txt\"\n"
		required = "[tls]\nrequired = true\nclients = \"want\"\ncertificate = \"server.pem\"\ntrusted = \"ca.pem\"\n"
	)
	for _, c := range []struct {
		name, settings, listening, want string
		tls                             bool
	}{
		{"nothing is known", "", "", "localhost:2181", false},
		{"the package's defaults", "# nothing\n", "", "localhost:2181", false},
		{"a server beside those", "# nothing\n", "192.0.2.7", "192.0.2.7:2181", false},
		{"a member that is down", member, "", "192.0.2.2:2181", false},
		{"a member that runs", member, "192.0.2.2", "192.0.2.2:2181", false},
		{"another server at localhost", member + required, "127.0.0.1 192.0.2.2", "localhost:2181", false},
		{"required TLS", member + required, "192.0.2.2", "192.0.2.2:2181", true},
		{"required TLS on all addresses", member + "client_address = \":2181\"\n" + required, "::", "192.0.2.2:2181", true},
		{"another port on all addresses", "client_address = \":2190\"\n", "", "localhost:2190", false},
		{"settings with a mistake", "nonsense", "192.0.2.7", "192.0.2.7:2181", false},
		{"several servers without settings", "", "192.0.2.7 192.0.2.8", "localhost:2181", false},
	} {
		dir := t.TempDir()
		files := map[string]string{"nodes.txt": "1 192.0.2.1 7101 7201 2181\n2 192.0.2.2 7101 7201 2181\n3 192.0.2.3 7101 7201 2181\n"}
		files["server.pem"] = ""
		files["ca.pem"] = ""
		if c.settings != "" {
			files["server.toml"] = "data = \"data\"\n" + c.settings
		}
		for name, text := range files {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		var listening []netip.Addr
		for a := range strings.FieldsSeq(c.listening) {
			listening = append(listening, netip.MustParseAddr(a))
		}
		if got := chooseOwnServer(filepath.Join(dir, "server.toml"), listening); got.address != c.want || (got.tls != nil) != c.tls {
			t.Errorf("%s: got %+v, want %s", c.name, got, c.want)
		}
	}
}

// The address in a server's row may be one of NAT, which its own machine cannot reach.
func TestOwnServerWithCertificateForLocalhost(t *testing.T) {
	dir := t.TempDir()
	request := certificates.Request{File: "server.pem", Name: "server", Hosts: []string{"192.0.2.1", "localhost"}}
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{request}))
	for name, text := range map[string]string{
		"nodes.txt": "1 192.0.2.1 7101 7201 2181\n",
		"server.toml": "id = 1\nnodes = \"nodes.txt\"\ndata = \"data\"\nclient_address = \":2181\"\n" +
			"[tls]\nrequired = true\ncertificate = \"server.pem\"\ntrusted = \"ca.pem\"\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	for _, listening := range [][]netip.Addr{{netip.IPv6Unspecified()}, nil} {
		got := chooseOwnServer(filepath.Join(dir, "server.toml"), listening)
		if got.address != "localhost:2181" || got.tls == nil || got.table == nil {
			t.Errorf("listening at %v: got %+v", listening, got)
		}
	}
}

// A script that starts a server and writes to it at once must not reach the machine's other server.
func TestStartingServerAtLocalhostComesFirst(t *testing.T) {
	settings := filepath.Join(t.TempDir(), "missing.toml")
	listening := func() []netip.Addr { return []netip.Addr{netip.MustParseAddr("192.0.2.7")} }
	for accepts, want := range map[bool]string{true: "localhost:2181", false: "192.0.2.7:2181"} {
		if got := awaitOwnServer(settings, listening, func() bool { return accepts }); got.address != want {
			t.Errorf("localhost accepts: %v; got %s, want %s", accepts, got.address, want)
		}
	}
}
