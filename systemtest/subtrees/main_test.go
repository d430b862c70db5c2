// Package subtrees runs the commands that read or change a subtree, and the web page's routes, on a
// tree that is in use: protected, changing, and far away. Its benchmarks compare them with the last
// release and with ZooKeeper's shell:
//
//	go test -v -run . ./systemtest/subtrees
//	go test -run '^$' -bench . -benchtime 1x ./systemtest/subtrees
//	make bench-commands
//
// Contract: a test judges the tree that a command leaves, and not only its status.
package subtrees

import (
	"fmt"
	"net"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == helperArgument {
		if err := runHelper(os.Args[2], os.Args[3], os.Args[4]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	longtests.MarkPackage(m)
	processes.Main(m)
}

const (
	superLogin = "digest:super:test"
	settings   = `enforce_quota = true
super_digest = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="
`
)

// server is a single zabkeeper or ZooKeeper.
type server struct {
	*processes.Server
	cluster     *processes.Cluster
	isZooKeeper bool
}

func startServer(t testing.TB, isZooKeeper bool) *server {
	t.Helper()
	if !isZooKeeper {
		c := processes.NewWith(t, 1, settings)
		return &server{Server: c.Servers[0], cluster: c}
	}
	return startZooKeeper(t, "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.enforceQuota=true")
}

func startZooKeeper(t testing.TB, flags ...string) *server {
	t.Helper()
	_, err := os.Stat("/usr/share/java/zookeeper.jar")
	processes.Need(t, "ZooKeeper", err == nil)
	c := processes.Empty(t)
	s := c.Add(1, processes.Loopback(t, 1)[0])
	c.WriteZooCfg(s, "dataDir="+s.Data+"\nclientPortAddress="+s.Host+"\nclientPort="+portOf(t, s.Client)+
		"\nadmin.enableServer=false\nmaxClientCnxns=0\n4lw.commands.whitelist=*\n")
	s.Args = s.ZooKeeperArgs("", flags...)
	c.StartAll()
	return &server{Server: s, cluster: c, isZooKeeper: true}
}

func portOf(t testing.TB, address string) string {
	t.Helper()
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return port
}
