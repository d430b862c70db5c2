// Package architectures runs builds for other processors under qemu. That shows mistakes in alignment, system calls and assembly,
// but not in the order of memory accesses, which stays that of the machine.
package architectures

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestARM64 kills the leader and then all three servers while a client writes. No acknowledged write may be lost.
func TestARM64(t *testing.T) {
	qemu := processes.NeedProgram(t, "qemu-aarch64")
	program := filepath.Join(t.TempDir(), "zabkeeper")
	build := exec.Command("go", "build", "-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=-s -w", "-o", program, "github.com/zabkeeper/zabkeeper")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	specs := processes.Loopback(t, 3)
	for i := range specs {
		specs[i].Command = []string{qemu}
	}
	cluster := processes.Prepare(t, specs, "snapshot_count = 150\n")
	cluster.Program = program
	cluster.StartAll()

	writer := writes.Start(t, cluster.Connect(t), "/write-", 0)
	writer.Await(100)
	cluster.AwaitLeader().Kill()
	writer.Await(100)
	cluster.StartAll()
	writer.Await(100)
	processes.KillTogether(cluster.Servers...)
	writer.Stop()
	cluster.StartAll()
	writes.CheckServers(t, cluster.Servers, writer)
}
