package migration

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/migration"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// moveBack lets the old servers follow the new cluster with their existing data directories, and then take over again.
func (m *move) moveBack(t *testing.T, dir string, old []*compatibility.Server,
	new *processes.Cluster) []*compatibility.Server {
	t.Helper()
	kill(old)
	ports := processes.FreePorts(t, 2+2*len(old))
	var lines []string
	for i, s := range old {
		_, port, _ := strings.Cut(s.Address, ":")
		lines = append(lines, fmt.Sprintf("server.%d=127.0.0.2:%d:%d;%s", i+1, ports[2*i], ports[2*i+1], port))
	}
	file := filepath.Join(t.TempDir(), "ensemble")
	require.NoError(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	at := fmt.Sprintf("127.0.0.1:%d:%d", ports[2*len(old)], ports[2*len(old)+1])
	args := []string{"lead", "--at", at, file, new.Addresses()[0]}
	lead := exec.Command(processes.Binary, args...)
	_, out := processes.Pipes(t, lead)
	defer func() { _ = lead.Process.Kill() }()
	classes, observing := jars(t, m.version), "initLimit=200\nsyncLimit=10\n"
	for s := bufio.NewScanner(out); s.Scan(); {
		if observing += s.Text() + "\n"; strings.HasPrefix(s.Text(), fmt.Sprintf("server.%d=", len(old))) {
			break
		}
	}
	var all sync.WaitGroup
	for i, s := range old {
		all.Go(func() {
			_, text, _ := strings.Cut(s.Address, ":")
			port, err := strconv.Atoi(text)
			if err != nil {
				t.Error(err)
				return
			}
			c := compatibility.Configuration{Lines: observing, Jars: classes,
				StartTime: 5 * time.Minute} // for a copy of a million znodes
			old[i], err = compatibility.StartZooKeeper(filepath.Join(dir, fmt.Sprint(i+1)), port, c)
			if err != nil || !strings.Contains(old[i].Word("srvr"), "Mode: observer") {
				t.Errorf("ZooKeeper server %d does not follow: %v", i+1, err)
			}
		})
	}
	all.Wait()
	t.Cleanup(func() { kill(old) })
	if t.Failed() {
		t.FailNow()
	}
	if m.kill == killAtTheEnd {
		leader := new.AwaitLeader()
		leader.Kill()
		new.Start(leader)
		leader = new.AwaitLeader()
		for i, s := range old {
			processes.Eventually(t, fmt.Sprintf("ZooKeeper server %d follows in the next epoch", i+1), func() bool {
				zxid, _ := strconv.ParseUint(processes.Status(s.Address, "Zxid"), 0, 64)
				return zxid>>32 == leader.Zxid()>>32
			})
		}
	}
	_ = lead.Process.Signal(os.Interrupt)
	require.NoError(t, lead.Wait())
	args = append(args, "--hand-over")
	end := map[victim]os.Signal{killNone: os.Kill, killAny: syscall.SIGHUP}[m.kill]
	if end != nil { // end the command at the worst moment, and repeat it
		first := exec.Command(processes.Binary, args...)
		out, err := first.StderrPipe()
		if err == nil {
			err = first.Start()
		}
		require.NoError(t, err)
		lines := bufio.NewScanner(out)
		for lines.Scan() && !strings.Contains(lines.Text(), "turning clients away now") {
			t.Log(lines.Text())
		}
		time.Sleep(time.Duration(m.random.IntN(300)) * time.Millisecond)
		_ = first.Process.Signal(end)
		t.Logf("ended the command with %q", end)
		for lines.Scan() {
			t.Log(lines.Text())
		}
		_ = first.Wait()
	}
	output, err := exec.CommandContext(t.Context(), processes.Binary, args...).CombinedOutput() // it may take minutes
	if t.Log(string(output)); err != nil {
		t.Fatal(err)
	}
	for i, s := range old {
		zxid, _ := strconv.ParseUint(processes.Status(s.Address, "Zxid"), 0, 64)
		require.GreaterOrEqual(t, uint32(zxid), uint32(500), "server %d still caches transactions from before the switch", i+1)
	}
	return old
}

// TestIdleZooKeeperGetsNewTransactions: after a hand-over, there may be no client that writes.
func TestIdleZooKeeperGetsNewTransactions(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	for name, lines := range map[string]string{"open": "", "with logins": "enforce.auth.enabled=true\nenforce.auth.schemes=digest\n"} {
		t.Run(name, func(t *testing.T) {
			zk := startIn(t, compatibility.StartZooKeeper, t.TempDir(), processes.FreePorts(t, 1)[0], compatibility.Configuration{Lines: lines})
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, migration.FlushCaches(ctx, client.DefaultDialer, []string{zk.Address}))
			zxid, err := strconv.ParseUint(processes.Status(zk.Address, "Zxid"), 0, 64)
			require.NoError(t, err)
			require.GreaterOrEqual(t, zxid, uint64(500))
		})
	}
}
