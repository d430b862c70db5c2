package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
)

func TestStory(t *testing.T) {
	var first, again strings.Builder
	tell(&first)
	tell(&again)
	require.Equal(t, first.String(), again.String())
	rest := first.String()
	for _, want := range []string{
		"3 -> 1,2 (0,0) coordinator",
		"3 -> 1,2 (1,1) transaction_proposal",
		"1,2 -> 3   (1,1) transaction_acknowledge",
		"3 -> 1,2 (1,1) transaction_commit",
		`store "cake" (never arrives)`,
		"2 -> 1   (2,0) new_epoch",
		"3 -> 2   (1,2) follower_info",
		"2 -> 3   (1,1) sync_trunc",
		"3 -> 2   (2,1) transaction_acknowledge",
		"server 1: [bread milk]\n  server 2: [bread milk]\n  server 3: [bread milk]\n",
	} {
		var found bool
		_, rest, found = strings.Cut(rest, want)
		require.True(t, found, "%q is missing, or out of order:\n%s", want, &first)
	}
}

// The leader crashes at a random moment after a proposal, and every third time all servers do.
func TestNothingDeliveredIsLost(t *testing.T) {
	for seed := range uint64(20) {
		c := newCluster(3+2*int(seed%2), seed, func([]packet) {})
		c.run(3 * second)
		for round := range 6 {
			leader := c.leader()
			require.NotNil(t, leader, "seed %d, round %d", seed, round)
			leader.propose(strconv.Itoa(round))
			c.run(tick * zab.Millis(c.random.IntN(6)))
			delivered := crashLeaderOrAll(c, leader, round%3 == 2)
			c.run(second)
			for i, m := range c.machines {
				if m.server == nil {
					c.start(c.table[i].ID)
				}
			}
			c.run(3 * second)
			for _, m := range c.machines {
				list := m.server.list
				require.Equal(t, c.machines[0].server.list, list, "seed %d", seed)
				require.True(t, slices.Equal(delivered, list[:min(len(list), len(delivered))]), "seed %d: %v lacks some of %v", seed, list, delivered)
			}
		}
		require.NotEmpty(t, c.machines[0].server.list, "seed %d", seed)
	}
}

// crashLeaderOrAll returns the longest list that any server has delivered.
func crashLeaderOrAll(c *cluster, leader *server, all bool) (delivered []string) {
	for _, m := range c.machines {
		if len(m.server.list) > len(delivered) {
			delivered = m.server.list
		}
		if all || m.server == leader {
			c.crash(m.server.id)
		}
	}
	return delivered
}

// Another module can import no internal package, and should need no third-party code for this.
func TestBuildsInAnotherModule(t *testing.T) {
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(".")))
	goCommand := func(args ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "GOPROXY=off", "GOFLAGS=-mod=mod -buildvcs=false", "GOWORK=off")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	const module = "github.com/zabkeeper/zabkeeper"
	goCommand("mod", "init", "example.com/list")
	goCommand("mod", "edit", "-require="+module+"@v0.0.0", "-replace="+module+"="+root)
	goCommand("build", "-o", os.DevNull, ".")
}
