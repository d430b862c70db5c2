package history

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) { processes.Main(m) }

const runTime = 5 * time.Second

// perSecondMin is the least load for a useful run. On a busy machine, the load runs longer for as many operations.
const perSecondMin = 500

func awaitAnswers(t *testing.T, l *Load, total int64) {
	t.Helper()
	processes.Eventually(t, fmt.Sprintf("the servers have answered %d operations", total), func() bool { return l.answered.Load() >= total })
}

// finish ends the load and checks everything.
func finish(t *testing.T, c *processes.Cluster, l *Load) {
	t.Helper()
	awaitAnswers(t, l, int64(perSecondMin*l.now().Seconds()))
	h := l.Stop()
	t.Logf("%+v", h.Traffic())
	count := map[kind]int{}
	for _, o := range h.all() {
		count[o.kind]++
	}
	for k := kindCreate; k <= kindEvent; k++ {
		if count[k] == 0 {
			t.Errorf("the record has no %q", kindNames[k])
		}
	}
	begin := time.Now()
	if err := h.Check(c.Addresses()); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d entries in %d parts checked in %v", len(h.all()), len(h.parts), time.Since(begin))
	c.SameHistories()
	if err := h.CheckAgainst(c.History(c.Servers[0], "--output=json")); err != nil {
		t.Fatal(err)
	}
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
	c := processes.New(t, 3)
	l := Start(c.Addresses(), Options{Seed: 5})
	followers := c.Followers()
	for begin := time.Now(); time.Since(begin) < runTime; {
		for _, p := range followers {
			for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
				p.Signal(signal)
				<-time.After(200 * time.Millisecond)
			}
		}
	}
	finish(t, c, l)
}

// TestAllServersAway checks that a load without servers ends in bounded time, or continues when they are back.
func TestAllServersAway(t *testing.T) {
	c := processes.New(t, 3)
	away, back := Start(c.Addresses(), Options{Seed: 3}), Start(c.Addresses(), Options{Seed: 4})
	<-time.After(runTime / 5)
	processes.KillTogether(c.Servers...)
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
	c.StartAll()
	before := back.answered.Load()
	<-time.After(runTime)
	awaitAnswers(t, back, before+perSecondMin)
	h := back.Stop()
	t.Logf("%+v", h.Traffic())
	if err := h.Check(c.Addresses()); err != nil {
		t.Fatal(err)
	}
}
