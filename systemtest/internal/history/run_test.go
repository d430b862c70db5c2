package history

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

const runTime = 5 * time.Second

// perSecondMin is the least load for a useful run. On a busy machine, the load runs longer for as many operations.
const perSecondMin = 500

func awaitAnswers(t *testing.T, l *Load, total int64) {
	t.Helper()
	processes.Eventually(t, fmt.Sprintf("the servers have answered %d operations", total), func() bool { return l.answered.Load() >= total })
}

// finish ends the load and checks everything.
func finish(t *testing.T, cluster *processes.Cluster, l *Load) {
	t.Helper()
	awaitAnswers(t, l, int64(perSecondMin*l.now().Seconds()))
	recorded := l.Stop()
	t.Logf("%+v", recorded.Traffic())
	count := map[kind]int{}
	for _, o := range recorded.all() {
		count[o.kind]++
	}
	for k := kindCreate; k <= kindEvent; k++ {
		if count[k] == 0 {
			t.Errorf("the record has no %q", kindNames[k])
		}
	}
	begin := time.Now()
	require.NoError(t, recorded.Check(cluster.Addresses()))
	t.Logf("%d entries in %d parts checked in %v", len(recorded.all()), len(recorded.parts), time.Since(begin))
	cluster.SameHistories()
	require.NoError(t, recorded.CheckAgainst(cluster.JSONHistory(cluster.Servers[0])))
}

func TestHealthy(t *testing.T) {
	c := processes.New(t, 3)
	l := Start(c.Addresses(), Options{Seed: 1})
	<-time.After(runTime)
	finish(t, c, l)
}

func TestLeaderKilled(t *testing.T) {
	c := processes.New(t, 3)
	l := Start(c.Addresses(), Options{Seed: 2})
	<-time.After(runTime / 2)
	p := c.AwaitLeader()
	p.Kill()
	<-time.After(runTime / 2)
	c.Start(p)
	c.AwaitServing(p)
	<-time.After(runTime / 2)
	finish(t, c, l)
}

// TestFollowersPaused pauses followers: when they continue, they have requests to answer and missed some writes.
func TestFollowersPaused(t *testing.T) {
	cluster := processes.NewWith(t, 3, timeouts.Real)
	l := Start(cluster.Addresses(), Options{Seed: 5})
	followers := cluster.Followers()
	for begin := time.Now(); time.Since(begin) < runTime; {
		for _, p := range followers {
			for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
				p.Signal(signal)
				<-time.After(200 * time.Millisecond)
			}
		}
	}
	finish(t, cluster, l)
}

// TestAllServersAway checks that a load without servers ends in bounded time, or continues when they are back.
func TestAllServersAway(t *testing.T) {
	cluster := processes.New(t, 3)
	away, back := Start(cluster.Addresses(), Options{Seed: 3}), Start(cluster.Addresses(), Options{Seed: 4})
	<-time.After(runTime / 5)
	processes.KillTogether(cluster.Servers...)
	stopped := make(chan *History)
	go func() {
		<-time.After(runTime)
		stopped <- away.Stop()
	}()
	select {
	case h := <-stopped:
		t.Logf("without servers: %+v", h.Traffic())
	case <-time.After(time.Minute):
		t.Fatal("the load did not end within a minute")
	}
	cluster.StartAll()
	before := back.answered.Load()
	<-time.After(runTime)
	awaitAnswers(t, back, before+perSecondMin)
	h := back.Stop()
	t.Logf("%+v", h.Traffic())
	require.NoError(t, h.Check(cluster.Addresses()))
}
