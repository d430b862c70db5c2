package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTextOnlyNeedsNoNumberAndNoKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"nodes.txt":  "1 192.0.2.1 7101 7201 2181\n2 192.0.2.2 7101 7201 2181\n3 192.0.2.3 7101 7201 2181\n",
		"plain.toml": "nodes = 'nodes.txt'\n",
		"tls.toml": `nodes = "nodes.txt"
server_tls = {enabled = true, secret_file = "secret"}
sasl = {enabled = true, jaas_file = "jaas.conf"}
tls = {required = true, certificate = "server.pem", trusted = "ca.pem", password_file = "password"}
`,
		"zoo.cfg": `dataDir=data
clientPort=2182
server.1=192.0.2.1:2888:3888;2181
server.2=192.0.2.2:2888:3888;2182
server.3=192.0.2.3:2888:3888;2183
sslQuorum=true
ssl.quorum.keyStore.location=server.jks
ssl.quorum.trustStore.location=trust.jks
java.security.auth.login.config=jaas.conf
quorum.auth.enableSasl=true
`,
	} {
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	check := func(line string) (int, string) {
		status, _, stderr := run("", strings.Fields("config check "+line)...)
		return status, stderr
	}
	for _, line := range []string{"--config tls.toml", "--config tls.toml --id 2", "--config plain.toml --tls keys", "--zoocfg zoo.cfg"} {
		status, stderr := check("--text-only " + line)
		require.Zero(t, status, "%s: %s", line, stderr)
	}
	status, stderr := check("--config tls.toml --id 2")
	require.Equal(t, 2, status, stderr)
	status, stderr = check("--text-only --config tls.toml --id 4")
	require.Equal(t, 2, status)
	require.Contains(t, stderr, "not in the node table")
}
