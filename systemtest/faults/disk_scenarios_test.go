//go:build linux

package faults

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// smallSegments makes servers allocate disk space often.
const smallSegments = "segment_bytes = 1048576\nsnapshot_count = 5000\nsnapshots_kept = 1\n"

func diskScenarios() []scenario {
	return []scenario{
		{number: 4, name: "power cuts of one, a majority, all", voters: 3,
			disk: image, megabytes: 384, run: powerCuts},
		{number: 12, name: "a full disk", voters: 3, disk: image, megabytes: 192,
			settings: smallSegments, run: fullDisk},
		{number: 13, name: "syncs fail", voters: 3, disk: thin, megabytes: 160,
			settings: smallSegments, run: failingSyncs},
		{number: 14, name: "slow syncs of the leader", voters: 3, run: slowSyncs},
		{number: 15, name: "a wiped server", voters: 3, run: wipedDirectories},
	}
}

// cutPower cuts the power of these servers at once and restores it.
func (f *fixture) cutPower(servers ...*processes.Server) {
	f.Helper()
	f.powerOff(servers...)
	f.faults += len(servers)
	f.pause(0, 500*time.Millisecond)
	for _, p := range servers {
		f.disks[p.ID-1].RestorePower()
		f.cluster.Start(p)
	}
}

// powerOff cuts the power of these servers. It stops them first: the kernel may report success for a sync during the
// power cut although the data is lost, and no server may acknowledge a write then.
func (f *fixture) powerOff(servers ...*processes.Server) {
	f.Helper()
	for _, p := range servers {
		p.Signal(syscall.SIGSTOP)
	}
	for _, p := range servers {
		processes.Eventually(f, "every thread of the server is stopped", func() bool { return stopped(p) })
		f.disks[p.ID-1].CutPower()
	}
	for _, p := range servers {
		p.Kill()
	}
}

// stopped reports whether all threads of a server are stopped.
func stopped(p *processes.Server) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", p.PID()))
	for _, file := range threads {
		b, err := os.ReadFile(file)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		// The state comes after the name, which is in parentheses.
		i := strings.LastIndexByte(string(b), ')')
		if err != nil || i < 0 || len(b) < i+3 || b[i+2] != 'T' && b[i+2] != 'Z' {
			return false
		}
	}
	return true
}

func powerCuts(f *fixture) {
	for i := 0; !f.timeIsUp(); i++ {
		all := f.cluster.Servers
		order := f.random.Perm(len(all))
		var victims []*processes.Server
		for _, k := range order[:[]int{1, 2, 3}[i%3]] {
			victims = append(victims, all[k])
		}
		f.cutPower(victims...)
		f.cluster.AwaitServing(all...)
		f.pause(time.Second, 2*time.Second)
	}
}

// fullDisk fills the disk of the leader, and then of a follower. A server that ends must log the reason.
func fullDisk(f *fixture) {
	for i := 0; !f.timeIsUp(); i++ {
		p := f.cluster.AwaitLeader()
		if i%2 == 1 {
			p = f.follower()
		}
		begin := len(p.ReadLog())
		free := disks.Fill(f, f.disks[p.ID-1].Dir)
		f.faults++
		f.pause(3*time.Second, 5*time.Second)
		if p.Ended() {
			if logged := p.ReadLog()[begin:]; !strings.Contains(logged, "no space left on device") {
				f.Errorf("server %d ended on a full disk, but did not log that:\n%s", p.ID, p.LastLines(5))
			}
		}
		free()
		f.heal()
		f.pause(time.Second, 2*time.Second)
	}
}

// failingSyncs makes syncs fail. The server then does not know what is on its disk: it must end at once, and log the
// reason.
func failingSyncs(f *fixture) {
	for i := 0; !f.timeIsUp(); i++ {
		server := f.cluster.AwaitLeader()
		if i%2 == 1 {
			server = f.follower()
		}
		begin := len(server.ReadLog())
		fail, repair := f.failSyncs, func() {}
		if i%3 == 2 {
			fail, repair = f.fillThinDisk, func() { f.repair(server) }
		}
		stop := fail(server)
		f.faults++
		processes.Eventually(f, "the server whose syncs fail has ended", server.Ended)
		server.Kill()
		stop()
		logged := server.ReadLog()[begin:]
		if !slices.ContainsFunc(diskErrors, func(e string) bool { return strings.Contains(logged, e) }) {
			f.Errorf("server %d ended on a failed sync, but did not log that:\n%s", server.ID, server.LastLines(5))
		}
		f.pause(0, time.Second)
		repair()
		f.heal()
		f.pause(time.Second, 2*time.Second)
	}
}

// diskErrors are the kernel's errors for a failing disk. The last one appears if the file system notices first.
var diskErrors = []string{"input/output error", "no space left on device", "read-only file system"}

// failSyncs makes every sync of a running server fail.
func (f *fixture) failSyncs(p *processes.Server) (stop func()) {
	return disks.FailSyncs(f, p.PID())
}

// fillThinDisk fills the file system below a server's thin disk, so that syncs of new blocks fail.
func (f *fixture) fillThinDisk(p *processes.Server) (stop func()) {
	stop = disks.Fill(f, f.thinBackings[p.ID-1])
	f.overwrite(p.Ended)
	return stop
}

// overwrite writes random values to one znode until a condition holds, so that the log reaches new blocks.
func (f *fixture) overwrite(until func() bool) {
	f.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	c := f.cluster.Connect(f)
	const path = "/overwritten"
	data := make([]byte, 64<<10)
	for ctx.Err() == nil && !until() {
		for i := range data {
			data[i] = byte(f.random.Uint32())
		}
		_, err := c.Set(ctx, path, data, client.AnyVersion)
		if errors.Is(err, client.ErrNoNode) {
			_, err = c.Create(ctx, path, nil, client.CreateOptions{})
		}
		// The client may lose its connection, because the server ends.
		if err != nil && !errors.Is(err, client.ErrConnectionLoss) {
			f.Fatal(err)
		}
	}
}

// repair repairs a disk that has lost writes, and starts its server. If the server finds damage and ends, it gets an
// empty directory.
func (f *fixture) repair(p *processes.Server) {
	f.Helper()
	f.disks[p.ID-1].Repair()
	f.cluster.Start(p)
	processes.Eventually(f, "the server serves or has ended", func() bool { return p.Mode() != "" || p.Ended() })
	if !p.Ended() {
		return
	}
	f.Logf("after its disk lost writes, server %d logged\n%s", p.ID, p.LastLines(1))
	f.wipe(p)
}

func slowSyncs(f *fixture) {
	disks.Need(f)
	for i := 0; !f.timeIsUp(); i++ {
		delay := []time.Duration{200 * time.Millisecond, 2 * time.Second, 500 * time.Millisecond, time.Second}[i%4]
		stop := disks.SlowSyncs(f, f.cluster.AwaitLeader().PID(), delay)
		f.faults++
		f.pause(3*time.Second, 5*time.Second)
		stop()
		f.pause(time.Second, 2*time.Second)
	}
}

// wipedDirectories empties the directory of two followers, and then of the leader. Each must vote again before the next one is
// emptied, because a majority must keep its data.
func wipedDirectories(f *fixture) {
	for i := 0; !f.timeIsUp(); i++ {
		if i%3 == 2 {
			f.wipe(f.cluster.AwaitLeader())
		} else {
			p := f.follower()
			f.wantSameLeader("a follower was wiped", func() { f.wipe(p) })
		}
		f.pause(500*time.Millisecond, time.Second)
	}
}

func (f *fixture) wipe(p *processes.Server) {
	f.Helper()
	votes := f.startWiped(p)
	f.cluster.AwaitServing(p)
	processes.Eventually(f, "the wiped server votes again", votes)
}

// startWiped kills a server, empties its directory and starts it. votes reports whether the server votes again, which
// requires a new configuration record.
func (f *fixture) startWiped(server *processes.Server) (votes func() bool) {
	f.Helper()
	server.Kill()
	f.faults++
	require.NoError(f, os.RemoveAll(server.Data))
	last := f.cluster.LastZxid()
	begin := len(server.ReadLog())
	f.cluster.Start(server)
	return func() bool {
		for line := range strings.Lines(server.ReadLog()[begin:]) {
			var entry struct{ Message, Zxid string }
			if json.Unmarshal([]byte(line), &entry) == nil && entry.Message == "configuration committed" {
				if z, err := strconv.ParseUint(strings.TrimPrefix(entry.Zxid, "0x"), 16, 64); err == nil && z > last {
					return true
				}
			}
		}
		return false
	}
}
