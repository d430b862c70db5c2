// Package upgrades upgrades real clusters under load from the last release, and compares today's code with it. It builds
// released programs from their commits. docs/operate/upgrading.md promises what these tests check.
package upgrades_test

import (
	"flag"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "6") // the tests mostly wait
	longtests.MarkPackage(m)
	processes.Main(m)
}

// Small snapshots make servers catch up from snapshots of the other version, too.
const settings = "snapshot_count = 500\nfour_letter_words = [\"*\"]\n"

// replace stops a server and starts it with another program.
func replace(t *testing.T, c *processes.Cluster, s *processes.Server, program string) {
	t.Helper()
	s.End(timeout)
	c.Program = program
	c.Start(s)
	c.AwaitServing(s)
}

// TestRollingUpgrade upgrades one server at a time, goes back half-way, and upgrades them again. Every second server is killed.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	roll(t, startRelease(t, releases.Last(t)))
}

func TestRollingUpgradeInFormat3(t *testing.T) {
	t.Parallel()
	cluster := startRelease(t, releases.Last(t))
	turnOnFormat3(t, cluster)
	writeLikeKeeper(t, cluster.Servers[0].Client, "/house")
	roll(t, cluster)
	require.Contains(t, outputOf(t, "ls", "--server", cluster.Servers[0].Client, "/house"), "kept")
}

// A rolling upgrade can succeed without this, because an old server leads if the new one cannot.
func TestUpgradedServerLeads(t *testing.T) {
	t.Parallel()
	cluster := startRelease(t, releases.Last(t))
	upgraded := cluster.Servers[0]
	replace(t, cluster, upgraded, processes.Binary)
	load := startLoad(t, cluster)
	processes.Eventually(t, "the upgraded server leads", func() bool {
		_, err := processes.Run("cli", upgraded.Client, "elect-leader", "--to", "1")
		return err == nil && cluster.Leader() == upgraded
	})
	load.awaitProgress("under the upgraded leader")
	load.finish()
	for _, s := range cluster.Servers {
		require.NotContains(t, s.ReadLog(), "is unreadable")
	}
}

func TestBackupsBetweenReleases(t *testing.T) {
	t.Parallel()
	cluster := startRelease(t, releases.Last(t))
	programs := []string{cluster.Program, processes.Binary}
	for _, s := range cluster.Servers {
		for _, program := range programs {
			processes.Must(t, program, "backup", "create", t.TempDir(), s.Client)
		}
		replace(t, cluster, s, processes.Binary)
	}
	processes.Must(t, programs[0], "backup", "create", t.TempDir(), cluster.Addresses()[0])
	for _, s := range cluster.Servers {
		require.NotContains(t, s.ReadLog(), "compare the node tables")
	}
}

func startRelease(t *testing.T, version string) *processes.Cluster {
	t.Helper()
	cluster := processes.Prepare(t, processes.Loopback(t, 3), timeouts.Real+settings) // the versions must meet each other's timeouts
	cluster.Program = releases.Program(t, version)
	cluster.StartAll()
	return cluster
}

func awaitMayStop(t *testing.T, s *processes.Server) {
	t.Helper()
	processes.Eventually(t, "the server may stop", func() bool {
		_, err := processes.Run("status", s.Client, "--may-stop", s.Client)
		return err == nil
	})
}

func roll(t *testing.T, cluster *processes.Cluster) {
	t.Helper()
	old := cluster.Program
	load := startLoad(t, cluster)
	load.awaitProgress("with the old version")
	for i, step := range []struct {
		server  int
		program string
	}{{0, processes.Binary}, {1, processes.Binary}, {1, old}, {0, old}, {2, processes.Binary}, {0, processes.Binary}, {1, processes.Binary}} {
		s := cluster.Servers[step.server]
		awaitMayStop(t, s)
		if i%2 == 1 {
			s.Kill()
		}
		replace(t, cluster, s, step.program)
		load.awaitProgress("after server %d runs %s", step.server+1, filepath.Base(step.program))
		sameTrees(t, cluster)
	}
	load.finish()
	cluster.SameHistories()
}

// TestUpgradeAtOnce: servers of format 1 do not work together with later ones, so all are stopped first. They
// are killed in the middle of work.
func TestUpgradeAtOnce(t *testing.T) {
	t.Parallel()
	old := releases.Program(t, "0.1.0")
	cluster := processes.Prepare(t, processes.Loopback(t, 3), settings)
	cluster.Program = old
	cluster.StartAll()
	load := startLoad(t, cluster)
	load.awaitProgress("with the old version")

	// One server is upgraded by mistake. It says so, the others keep serving, and it can go back.
	early := cluster.Servers[0]
	early.End(timeout)
	cluster.Program = processes.Binary
	cluster.Start(early)
	processes.Eventually(t, "the new server says why it does not join", func() bool {
		return strings.Contains(early.ReadLog(), "runs a release that is too old")
	})
	load.awaitProgress("while a new server waits")
	replace(t, cluster, early, old)
	load.awaitProgress("after it went back")

	processes.KillTogether(cluster.Servers...)
	cluster.Program = processes.Binary
	cluster.StartAll()
	load.awaitProgress("with the new version")
	sameTrees(t, cluster)
	load.finish()
	cluster.SameHistories()
}

// sameTrees compares the digests that the servers noted at the same transactions.
func sameTrees(t *testing.T, c *processes.Cluster) {
	t.Helper()
	digests, compared := map[string]string{}, 0
	for _, s := range c.Servers {
		for line := range strings.Lines(s.Word("hash")) {
			zxid, digest, _ := strings.Cut(line, ": ")
			if other, known := digests[zxid]; !known {
				digests[zxid] = digest
			} else if compared++; other != digest {
				t.Fatalf("server %d has another tree than others after transaction 0x%s", s.ID, zxid)
			}
		}
	}
	if compared == 0 {
		t.Log("no two servers noted a digest of the same transaction")
	}
}

const timeout = time.Minute
