package containers

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestServerLineForAnUnknownHost: a standalone ZooKeeper runs with such a line, so compose files have it.
func TestServerLineForAnUnknownHost(t *testing.T) {
	network.Need(t)
	t.Parallel()
	s := start{variables: "ZOO_SERVERS=server.1=nowhere:2888:3888;2181", zooKeeper: [][2]string{inOfficial}, serves: "/data"}
	s.check(t, s.prepare(t))
}

// TestScriptsAsInTheOfficialImage: its manual connects with 'docker run IMAGE zkCli.sh', and its working directory has bin.
func TestScriptsAsInTheOfficialImage(t *testing.T) {
	network.Need(t)
	t.Parallel()
	c := (&start{}).prepare(t)
	awaitServer(t, c, 2181, "/usr/bin/zabkeeper", "container")
	c.Enter = []string{"nsenter", "--target", strconv.Itoa(c.PID()), "--net"}
	out, err := c.Command("/usr/bin/zabkeeper", "container", "zkCli.sh", "-server", "localhost", "ls", "/").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "[zookeeper]") {
		t.Errorf("%v: %s", err, out)
	}
	out, err = c.Command("./bin/zkServer.sh", "status").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "Mode: standalone") {
		t.Errorf("%v: %s", err, out)
	}
}

// TestWaitOfTestcontainers: a test connects as soon as it sees ZooKeeper's line.
func TestWaitOfTestcontainers(t *testing.T) {
	network.Need(t)
	t.Parallel()
	c := (&start{variables: confluentPort}).prepare(t)
	c.Start("/usr/bin/zabkeeper", "container")
	processes.Eventually(t, "the log has the line", func() bool {
		return strings.Contains(c.LogTail(), "binding to port 0.0.0.0/0.0.0.0:22181")
	})
	out, err := shell(c, 22181, "create", "/test")
	require.NoError(t, err, out)
}
