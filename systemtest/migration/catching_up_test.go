package migration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestSnapshotAheadOfLog replaces a ZooKeeper that was killed after it had stored its leader's snapshot, and before it had logged
// the transactions that came with it. The server refuses these files, and its advice works.
func TestSnapshotAheadOfLog(t *testing.T) {
	t.Parallel()
	hosts := newHosts(t, 0, compatibility.Configuration{Jars: jars(t, oldestZooKeeper), Places: compatibility.SamePorts,
		Lines: "snapCount=300\n"})
	leader := hosts.leader()
	follower := (leader + 1) % 3
	load := startLoads(t, addresses(hosts.old), []string{"kazoo", "/usr/bin/python3", "kazoo_load.py"})[0]
	var snapshot string
	processes.Eventually(t, "the follower has written a snapshot", func() bool {
		found, _ := hosts.checkFiles(follower) // the log is still being written
		snapshot = found.Snapshot
		return snapshot != "" && zxidOfSnapshot(t, snapshot) > 1<<32+100
	})
	load.stop(t)
	hosts.old[follower].Kill()
	backdate(t, snapshot, 50)

	hosts.swap(follower)
	if log := hosts.new[follower].LogTail(); !strings.Contains(log, "run it again until it serves") {
		t.Errorf("the server has not refused the files:\n%s", log)
	}
	noDifference(t, "following the advice", hosts.old[leader].Address, hosts.new[follower].Address)
}

func zxidOfSnapshot(t *testing.T, path string) (zxid int64) {
	t.Helper()
	if _, err := fmt.Sscanf(filepath.Base(path), "snapshot.%x", &zxid); err != nil {
		t.Fatal(err)
	}
	return zxid
}

// backdate lets ZooKeeper's log end some transactions before a snapshot, and names the snapshot after that end.
func backdate(t *testing.T, snapshot string, transactions int64) {
	t.Helper()
	content, err := os.ReadFile(snapshot)
	if err != nil {
		t.Fatal(err)
	}
	folder, end := filepath.Dir(snapshot), zxidOfSnapshot(t, snapshot)-transactions
	directory, err := files.Find(folder, "")
	if err == nil {
		err = directory.Truncate(end)
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, fmt.Sprintf("snapshot.%x", end)), content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}
