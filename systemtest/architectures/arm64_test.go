// Package architectures runs builds for other processors under qemu. That shows mistakes in alignment, system calls and assembly,
// but not in the order of memory accesses, which stays that of the machine.
package architectures

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zabkeeper/zabkeeper/client"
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

	k := cluster.Connect(t)
	ctx, stop := context.WithCancel(t.Context())
	var acknowledged []string
	var count atomic.Int32
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for ctx.Err() == nil {
			if path, err := k.Create(ctx, "/n-", []byte("data"), client.CreateOptions{Mode: client.ModePersistentSequential}); err == nil {
				acknowledged = append(acknowledged, strings.TrimPrefix(path, "/"))
				count.Add(1)
			}
		}
	})
	moreWrites := func() {
		t.Helper()
		want := count.Load() + 100
		processes.Eventually(t, "writes go on", func() bool { return count.Load() >= want })
	}
	moreWrites()
	cluster.AwaitLeader().Kill()
	moreWrites()
	cluster.StartAll()
	moreWrites()
	processes.KillTogether(cluster.Servers...)
	stop()
	writer.Wait()
	cluster.StartAll()

	for _, server := range cluster.Servers {
		reader := processes.Connect(t, client.Options{Servers: []string{server.Client}})
		var names []string
		processes.Eventually(t, "a server lists its znodes", func() bool {
			err := reader.Sync(t.Context(), "/")
			if err == nil {
				names, err = reader.Children(t.Context(), "/")
			}
			return err == nil
		})
		for _, name := range acknowledged {
			if !slices.Contains(names, name) {
				t.Fatalf("server %d has lost %s, one of %d acknowledged znodes", server.ID, name, len(acknowledged))
			}
		}
	}
}
