package installing

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// privateServer writes a server's files. Other users can read neither its passwords nor its keys.
const privateServer = `
mkdir -p /opt/zk/bin /opt/zk/conf
cd /opt/zk
ln -s /opt/zabkeeper bin/zkServer.sh
mkdir -m 700 private
/opt/zabkeeper cert --dir private
install -m 644 private/client.pem .
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="example"; };' >private/users
echo SERVER_JVMFLAGS=-Djava.security.auth.login.config=/opt/zk/private/users >conf/java.env
`

// TestStatusForMonitoringUser: like ZooKeeper's script, the link needs none of the server's private files.
func TestStatusForMonitoringUser(t *testing.T) {
	t.Parallel()
	const (
		onlyTLS = "secureClientPort=2281 ssl.keyStore.location=/opt/zk/private/server-1.pem " +
			"ssl.trustStore.location=/opt/zk/private/ca.pem"
		certificate = "-Dzookeeper.client.secure=true -Dzookeeper.ssl.keyStore.location=/opt/zk/client.pem"
		link        = "/opt/zk/bin/zkServer.sh "
	)
	m := newZooKeeperMachine(t, "monitoring", nil, "--private-network")
	m.run(privateServer)
	for _, c := range []struct{ settings, clientFlags string }{
		{"clientPort=2182", ""},
		{"'server.1=127.0.0.1:2888:3888;2183'", ""},
		{onlyTLS + " ssl.clientAuth=none", ""},
		{onlyTLS, certificate},
	} {
		m.run(`printf '%s\n' dataDir=/opt/zk/private/data ` + c.settings + " >/opt/zk/conf/zoo.cfg")
		m.run("rm -rf /opt/zk/private/data; " + link + "start")
		m.await(link + "status")
		status := "CLIENT_JVMFLAGS='" + c.clientFlags + "' setpriv --reuid nobody --regid nogroup --clear-groups " +
			link + "status"
		for _, mode := range []string{"644", "600"} {
			m.run("chmod " + mode + " /opt/zk/conf/java.env")
			require.Equal(t, m.run(link+"status"), m.run(status), c.settings)
			require.Equal(t, m.run(link+"status"), m.run(status+" /opt/zk/conf/zoo.cfg"), c.settings)
		}
		m.run(link + "stop")
		require.Contains(t, m.run("! "+status), "It is probably not running", c.settings)
	}
}
