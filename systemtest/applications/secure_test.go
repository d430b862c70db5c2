package applications

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// secureServer has the lines of zoo.cfg with which servers demand a certificate and a login. In FIPS mode, ZooKeeper 3.9 accepts
// no DIGEST-MD5.
const secureServer = `serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory
ssl.keyStore.location=%[1]s/own.pem
ssl.trustStore.location=%[1]s/ca.pem
authProvider.sasl=org.apache.zookeeper.server.auth.SASLAuthenticationProvider
sessionRequireClientSASLAuth=true
fips-mode=false
`

const logins = `Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required user_application="secret";
};
Client {
  org.apache.zookeeper.server.auth.DigestLoginModule required username="application" password="secret";
};
`

// credentialsDir is a directory with the certificate of all programs, own.pem, that of its authority, and the logins.
var credentialsDir string

func newCredentials(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	request := certificates.Request{File: "own.pem", Name: "localhost", Hosts: []string{"localhost", "127.0.0.1"}}
	require.NoError(t, certificates.Make(dir, 24*time.Hour, []certificates.Request{request}))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "jaas.conf"), []byte(logins), 0o600))
	return dir
}

// demandLogin has three servers demand a certificate and a login from clients. It returns their addresses.
func demandLogin(t *testing.T, c *compatibility.Configuration) (addresses string) {
	t.Helper()
	c.Lines += fmt.Sprintf(secureServer, credentialsDir)
	c.JAAS = logins
	c.SecurePorts = processes.FreePorts(t, compatibility.EnsembleSize)
	for _, port := range c.SecurePorts {
		addresses += fmt.Sprintf(",127.0.0.1:%d", port)
	}
	return addresses[1:]
}
