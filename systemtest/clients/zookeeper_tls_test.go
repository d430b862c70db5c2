package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestZooKeepersUpgradeToTLS follows ZooKeeper's administrator's guide, "Upgrading existing non-TLS cluster with no
// downtime", with certificates that name no host. A client writes, and others only keep their sessions.
func TestZooKeepersUpgradeToTLS(t *testing.T) {
	const size, idle = 3, 50
	dir := t.TempDir()
	require.NoError(t, certificates.Make(dir, time.Hour, []certificates.Request{{File: "own.pem", Name: "zookeeper"}}))
	cluster := processes.Empty(t)
	for i, spec := range processes.Loopback(t, size) {
		cluster.Add(i+1, spec)
	}
	configure := func(s *processes.Server, settings string) {
		text := "tickTime=2000\ninitLimit=10\nsyncLimit=5\nclientPortAddress=127.0.0.1\n"
		text += processes.ServerLines(cluster.Servers...)
		cluster.WriteZooCfg(s, fmt.Sprintf("%sdataDir=%s\nclientPort=%d\n%s", text, s.Data, s.Ports[2], settings))
	}
	for _, s := range cluster.Servers {
		configure(s, "")
	}
	cluster.StartAll()
	addresses := cluster.Addresses()
	sessions := map[*client.Client]int64{}
	for range idle {
		c := processes.Connect(t, client.Options{Servers: addresses, SessionTimeout: 10 * time.Second})
		sessions[c] = c.SessionID()
	}
	keys := "ssl.quorum.hostnameVerification=false\nssl.quorum.keyStore.location=" + dir + "/own.pem\nssl.quorum.trustStore.location=" +
		dir + "/" + certificates.AuthorityFile + "\n"
	writeDuring(t, client.Options{Servers: addresses}, func() {
		for _, step := range []string{"sslQuorum=false\nportUnification=true\n", "sslQuorum=true\nportUnification=true\n",
			"sslQuorum=true\nportUnification=false\n"} {
			for _, s := range cluster.Servers {
				s.End(time.Minute)
				configure(s, step+keys)
				cluster.Start(s)
				cluster.AwaitServing(s)
			}
		}
	})
	for c, id := range sessions {
		if _, err := c.WhoAmI(t.Context()); err != nil || c.SessionID() != id {
			t.Errorf("a session was lost: %v", err)
		}
	}
	if log := cluster.Servers[0].ReadLog(); strings.Contains(log, "cannot encrypt") {
		t.Errorf("handshakes failed:\n%s", log)
	}
}
