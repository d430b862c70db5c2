package migration

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	rounds = flag.Int("rounds", 1, "the number of migrations, and of ensembles that TestSwaps replaces; half of them kill servers")
	nodes  = flag.Int("nodes", 2000, "the number of znodes at the start; every fifth round of TestMigrate uses a million")
)

// The versions that the tests move from, besides the newest and Debian's.
const (
	previousZooKeeper = "3.9.7"
	olderZooKeeper    = "3.8.6" // for TestSwaps, in which Debian's loses acknowledged writes without any help
	oldestZooKeeper   = "3.4.14"
)

// TestMigrate migrates to a new cluster, and with -back to the old ensemble again, while clients in three languages
// write and hold locks. No acknowledged write may be lost, and sessions, locks and sequence numbers must continue. This
// must also hold if any server is killed at any moment, and afterwards exactly one cluster must serve clients.
func TestMigrate(t *testing.T) {
	t.Parallel()
	for round := range *rounds {
		m := move{random: rand.New(rand.NewPCG(rand.Uint64(), 0)), nodes: *nodes}
		m.version = []string{"", processes.NewestZooKeeper, "", previousZooKeeper}[round/2%4]
		if round%5 == 4 {
			m.nodes = 1_000_000
		}
		switch round % 4 {
		case 0:
			m.kill = killAtTheEnd
		case 2:
			m.kill = killAny
		}
		t.Run(fmt.Sprint(round), m.run)
	}
}

// victim says which server is killed during a migration.
type victim int

const (
	killNone     victim = iota
	killAtTheEnd        // the old or the new leader, while migrate ends the ensemble
	killAny             // one of the six, at any moment
)

// move is one round of TestMigrate.
type move struct {
	random  *rand.Rand
	version string // of ZooKeeper
	nodes   int
	kill    victim
}

func (m *move) run(t *testing.T) {
	dir := t.TempDir()
	old, new := newEnsembleIn(t, dir, m.version), newCluster(t)
	fill(t, connect(t, addresses(old)...), m.nodes)
	follow := exec.CommandContext(t.Context(), processes.Binary, "follow", "--hide", addresses(old)[0], new.Addresses()[0])
	require.NoError(t, follow.Start())
	operator := dial(t, client.Options{Servers: new.Addresses(), ReadOnly: true})
	processes.Eventually(t, "the hidden copy is complete", func() bool {
		n, err := operator.GetAllChildrenNumber(t.Context(), "/")
		return err == nil && n >= m.nodes && strings.Contains(new.Servers[0].Word("self"), `"serving":false`)
	})
	load := startLoad(t, addresses(old), new.Addresses())
	time.Sleep(time.Second) // of load
	load.pauses(t)
	ending := func() {}
	switch m.kill {
	case killNone:
	case killAny:
		defer killOne(t, m.random, old, new)()
	case killAtTheEnd:
		ending = func() {
			oldLeader, newLeader := leaderOf(old), new.AwaitLeader()
			time.Sleep(time.Duration(m.random.IntN(150)) * time.Millisecond)
			if oldLeader == nil || m.random.IntN(2) == 0 {
				killNew(t, new, newLeader)
				return
			}
			oldLeader.Kill()
			t.Log("killed the old leader")
		}
	}
	runMigrate(t, old, new, ending)
	if err := follow.Wait(); err != nil {
		t.Errorf("follow did not notice that the cluster has taken over: %v", err)
	}
	time.Sleep(time.Second) // of load on the new cluster
	t.Logf("longest pauses of clients on the way to zabkeeper: %s", load.pauses(t))
	for _, s := range old {
		processes.Eventually(t, "the old servers have stopped serving clients",
			func() bool { return !strings.Contains(s.Word("srvr"), "Mode: ") })
	}
	if testing.Short() {
		t.Run("back", func(t *testing.T) { t.Skip("-short leaves out the way back; '.ci/run --full migration' runs it") })
		load.stop(t, connect(t, new.Addresses()...))
		return
	}
	old = m.moveBack(t, dir, old, new)
	time.Sleep(time.Second) // of load on the old ensemble
	t.Logf("longest pauses of clients on the way back to ZooKeeper: %s", load.pauses(t))
	for _, p := range new.Servers {
		if strings.Contains(p.Word("self"), `"serving":true`) {
			t.Errorf("server %d still serves clients", p.ID)
		}
	}
	load.stop(t, connect(t, addresses(old)...))
	sameDigests(t, old)
}

// sameDigests checks that ZooKeeper servers have the same tree. Each stores the digest of its tree at every 128th
// transaction.
func sameDigests(t *testing.T, servers []*compatibility.Server) {
	t.Helper()
	k := connect(t, addresses(servers)...)
	var all sync.WaitGroup
	for range 128 {
		all.Go(func() {
			_, err := k.Set(t.Context(), "/", nil, client.AnyVersion)
			assert.NoError(t, err)
		})
	}
	all.Wait()
	last := make([]string, len(servers)) // a line with the transaction and the digest
	processes.Eventually(t, "all servers have a digest for the same transaction", func() bool {
		for i, s := range servers {
			lines := strings.Split(strings.TrimSpace(s.Word("hash")), "\n")
			last[i] = lines[len(lines)-1]
		}
		first, _, found := strings.Cut(last[0], ":")
		return found && !slices.ContainsFunc(last, func(s string) bool { return !strings.HasPrefix(s, first+":") })
	})
	if len(slices.Compact(slices.Clone(last))) > 1 {
		t.Errorf("the ZooKeeper servers have different trees: %v", last)
	}
}

// runMigrate runs 'zabkeeper migrate', and calls ending when the command is about to end the ensemble.
func runMigrate(t *testing.T, old []*compatibility.Server, new *processes.Cluster, ending func(),
	flags ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	args := []string{"migrate", strings.Join(addresses(old), ","), strings.Join(new.Addresses(), ",")}
	cmd := exec.CommandContext(ctx, processes.Binary, append(args, flags...)...)
	out, err := cmd.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	for lines := bufio.NewScanner(out); lines.Scan(); {
		t.Log(lines.Text())
		if strings.Contains(lines.Text(), "ending the ensemble now") {
			_ = cmd.Process.Signal(os.Interrupt) // too late to stop
			ending()
		}
	}
	require.NoError(t, cmd.Wait())
}

// fill creates n znodes below /data, many at a time.
func fill(t *testing.T, session *client.Client, n int) {
	t.Helper()
	_, err := session.Create(t.Context(), "/data", nil, client.CreateOptions{})
	require.NoError(t, err)
	const perMulti = 500
	var all sync.WaitGroup
	limit := make(chan struct{}, 8)
	for first := 0; first < n; first += perMulti {
		limit <- struct{}{}
		all.Go(func() {
			defer func() { <-limit }()
			var ops client.Ops
			for i := first; i < min(n, first+perMulti); i++ {
				ops.Create(fmt.Sprintf("/data/%07d", i), []byte("some data of a usual length"), client.CreateOptions{})
			}
			_, err := session.Multi(t.Context(), &ops)
			assert.NoError(t, err)
		})
	}
	all.Wait()
}

// killOne kills a random server after a random delay. It restarts the server if that belongs to the new cluster.
func killOne(t *testing.T, r *rand.Rand, old []*compatibility.Server, new *processes.Cluster) (wait func()) {
	victim, delay := r.IntN(6), time.Duration(r.IntN(7000))*time.Millisecond
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(delay)
		if victim < 3 {
			status := old[victim].Word("srvr")
			t.Logf("%v: killing old server %d (%s)", delay, victim+1, strings.TrimSpace(status[max(0, len(status)-40):]))
			old[victim].Kill()
			return
		}
		killNew(t, new, new.Servers[victim-3])
	}()
	return func() { <-done }
}

// killNew kills and restarts a server of the new cluster.
func killNew(t *testing.T, new *processes.Cluster, p *processes.Server) {
	t.Helper()
	t.Logf("killing new server %d (%s)", p.ID, p.Mode())
	p.Kill()
	time.Sleep(200 * time.Millisecond)
	new.Start(p)
}
