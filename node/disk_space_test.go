package node

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/audit"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
)

// onDisksWith lets the servers watch disks that report this much free space.
func onDisksWith(free *atomic.Int64) func(*Options) {
	return func(o *Options) {
		o.WatchDisk = true
		o.diskSpace = func(string) diskspace.Space { return diskspace.Space{Free: free.Load(), Size: 1 << 40} }
	}
}

// leakUntilRefused creates up to 100 znodes of 100 kB that cannot be compressed.
func leakUntilRefused(t *testing.T, session *client.Client, prefix string) error {
	value := make([]byte, 100_000)
	for i := range 100 {
		_, _ = rand.Read(value) // never fails
		if _, err := session.Create(t.Context(), fmt.Sprint(prefix, i), value, client.CreateOptions{}); err != nil {
			return err
		}
	}
	return nil
}

// awaitDiskLimit waits for the heartbeats from which each server learns the limit. A fast leak could end before them.
func (c *cluster) awaitDiskLimit(t *testing.T) {
	t.Helper()
	for _, n := range c.nodes {
		require.Eventually(t, func() bool { return n.state.DiskLimit().UsedFraction(1<<20) > 0 }, time.Minute, time.Millisecond)
	}
}

func awaitAnswer(t *testing.T, n *Node, word, want string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(n.word(word), want) }, time.Minute, 20*time.Millisecond, "%s lacks %q", word, want)
}

func TestAFollowerTellsARefusalForTheDisksFromOneForMemory(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(1 << 20)
	c := newCluster(t, 3, onDisksWith(&free), func(o *Options) { o.SegmentBytes = 4 << 20 })
	c.awaitServing()
	c.awaitDiskLimit(t)
	follower := c.nodes[c.follower()]
	session := c.dialServer(c.follower())
	require.ErrorIs(t, leakUntilRefused(t, session, "/leak"), client.ErrQuotaExceeded)
	awaitAnswer(t, follower, "self", `"disk_limit"`)
	require.NotContains(t, follower.word("self"), "memory_")
	require.Contains(t, follower.word("srvr"), "that the disks can carry")
	require.Contains(t, follower.word("mntr"), "zk_disk_growth_refused\t1\n")
	require.Contains(t, follower.word("mntr"), "zk_tree_growth_refused\t0\n")
	require.Regexp(t, `zk_disk_tree_bytes_max\t[1-9]`, follower.word("mntr"))
	var self diagnosis.Self
	require.NoError(t, json.Unmarshal([]byte(follower.word("self")), &self))
	require.Positive(t, self.Limits.Disk.TreeBytesMax)
	for _, n := range c.nodes {
		if n != follower && n.engine.Role().Mode == "follower" { // it has refused nothing, and cannot know that its leader does
			awaitAnswer(t, n, "self", `"disk_limit_near"`)
		}
	}

	free.Store(1 << 30)
	require.Eventually(t, func() bool {
		_, err := session.Create(t.Context(), "/more", make([]byte, 500_000), client.CreateOptions{})
		return err == nil
	}, time.Minute, 100*time.Millisecond)
}

func TestOtherFilesAreBlamedForALowLimit(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(1 << 20) // of a terabyte
	c := newCluster(t, 1, onDisksWith(&free), func(o *Options) { o.SegmentBytes = 4 << 20 })
	c.awaitServing()
	c.awaitDiskLimit(t)
	require.ErrorIs(t, leakUntilRefused(t, c.dialServer(0), "/leak"), client.ErrQuotaExceeded)
	awaitAnswer(t, c.nodes[0], "self", `"code":"disk_limit","evidence":"other files take`)
	require.NotContains(t, c.nodes[0].word("srvr"), "zabkeeper top")

	var self diagnosis.Self
	require.NoError(t, json.Unmarshal([]byte(c.nodes[0].word("self")), &self))
	findings := diagnosis.Diagnose([]diagnosis.Server{{Self: &self}}).Findings
	limit := slices.IndexFunc(findings, func(f diagnosis.Finding) bool { return f.Code == diagnosis.DiskLimit })
	require.Equal(t, diagnosis.FreeTheDisk, findings[limit].Next)
}

func TestAChosenLimitOnlyWarnsOfTheDisk(t *testing.T) {
	t.Parallel()
	var free atomic.Int64
	free.Store(1 << 20)
	c := newCluster(t, 1, onDisksWith(&free), func(o *Options) { o.TreeBytesMax = 1 << 30 })
	c.awaitServing()
	require.NoError(t, leakUntilRefused(t, c.dialServer(0), "/leak"))
	awaitAnswer(t, c.nodes[0], "self", `"disk_limit_near"`)
}

func TestTheAuditLogYieldsToTheData(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "audit.log")
	require.NoError(t, os.WriteFile(path, make([]byte, 1<<20), 0o600))
	log, err := audit.Open(path, false, func(error) {})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	var free atomic.Int64
	free.Store(1500 << 10)
	c := newCluster(t, 1, onDisksWith(&free), func(o *Options) { o.Audit, o.AuditLog = log.Add, log })
	c.awaitServing()
	awaitAnswer(t, c.nodes[0], "self", `"audit_log_large"`)
	require.Contains(t, c.nodes[0].word("self"), "audit.log has 1 MiB")
	require.Zero(t, log.LostEntries())

	free.Store(500 << 10)
	session := c.dialServer(0)
	require.Eventually(t, func() bool {
		_, err := session.Set(t.Context(), "/", nil, client.AnyVersion)
		return err == nil && log.LostEntries() > 0
	}, time.Minute, 20*time.Millisecond)
	require.NotContains(t, c.nodes[0].word("mntr"), "zk_audit_entries_lost\t0\n")
}
