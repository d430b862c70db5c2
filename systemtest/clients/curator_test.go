package clients

import (
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func testCurator(t *testing.T, c *processes.Cluster, javaFlags ...string) {
	t.Helper()
	args := append(javaFlags, "CuratorWork", strings.Join(c.Addresses(), ","))
	mustFinish(t, command(t, "java", java(compile(t, "CuratorWork.java"), args...)...))
}

// TestCurator runs Curator's recipes against three servers.
func TestCurator(t *testing.T) { testCurator(t, processes.New(t, 3)) }
