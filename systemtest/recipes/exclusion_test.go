package recipes_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	roundsFlag = flag.Int("rounds", 6, "how many faults TestExclusion injects")
	seedFlag   = flag.Uint64("seed", 1, "chooses the faults")
)

// newSection creates the znodes of a critical section.
func newSection(t *testing.T, c *processes.Cluster, path string) *client.Client {
	t.Helper()
	k := processes.Connect(t, client.Options{Servers: c.Addresses(), SessionTimeout: sessionTimeout})
	for _, p := range []string{"", "/enter", "/record", "/leave"} {
		require.NoError(t, create(t.Context(), k, path+p, nil))
	}
	return k
}

// visit is the record of one visit to the section. The zxids are 0 for entries that are missing.
type visit struct {
	token                int64
	enter, record, leave int64
	stamp                string
}

// visits reads the history of a section, in the order of the entries.
func visits(t *testing.T, session *client.Client, path string) []visit {
	t.Helper()
	found := map[string]*visit{}
	for _, kind := range []string{"enter", "record", "leave"} {
		writes.Sync(t, session)
		names, err := session.Children(t.Context(), path+"/"+kind)
		require.NoError(t, err)
		for _, name := range names {
			data, stat, err := session.Get(t.Context(), path+"/"+kind+"/"+name)
			require.NoError(t, err)
			v := found[name]
			if v == nil {
				v = &visit{stamp: string(data)}
				v.token, _ = strconv.ParseInt(name, 10, 64)
				found[name] = v
			}
			if stat.Version != 0 || string(data) != v.stamp {
				t.Errorf("token %s: %s has %q in version %d, want %q, written once", name, kind, data, stat.Version, v.stamp)
			}
			*map[string]*int64{"enter": &v.enter, "record": &v.record, "leave": &v.leave}[kind] = stat.Czxid
		}
	}
	var all []visit
	for _, v := range found {
		all = append(all, *v)
	}
	slices.SortFunc(all, func(a, b visit) int { return cmp.Compare(a.enter, b.enter) })
	return all
}

// checkHistory checks that visits do not overlap, that tokens grow, and that every acknowledged record exists.
func checkHistory(t *testing.T, k *client.Client, path string, workers ...*worker) []visit {
	t.Helper()
	all := visits(t, k, path)
	for _, problem := range overlaps(all) {
		t.Error(problem)
	}
	stored := map[string]string{}
	for _, v := range all {
		if v.record != 0 {
			stored[strconv.FormatInt(v.token, 10)] = v.stamp
		}
	}
	committed := 0
	for _, w := range workers {
		w.mu.Lock()
		for token, stamp := range w.committed {
			committed++
			if stored[token] != stamp {
				t.Errorf("record %s %q was acknowledged, and is now %q", token, stamp, stored[token])
			}
		}
		w.mu.Unlock()
	}
	t.Logf("%d visits, %d committed records", len(all), committed)
	return all
}

// overlaps returns what is wrong with a history.
func overlaps(all []visit) (problems []string) {
	for i, v := range all {
		if v.token >= v.enter {
			problems = append(problems, fmt.Sprintf("token %d entered at %d, before it had the lock", v.token, v.enter))
		}
		if i == 0 {
			continue
		}
		last := all[i-1]
		if v.token <= last.token {
			problems = append(problems, fmt.Sprintf("token %d entered after token %d", v.token, last.token))
		}
		if max(last.enter, last.record, last.leave) >= v.enter {
			problems = append(problems, fmt.Sprintf("visits overlap: %+v and %+v", last, v))
		}
	}
	return problems
}

// TestOverlapsFindsErrors checks that overlaps finds errors.
func TestOverlapsFindsErrors(t *testing.T) {
	good := []visit{{token: 1, enter: 2, record: 3, leave: 4}, {token: 3, enter: 6}}
	if got := fmt.Sprint(overlaps(good)); got != "[]" {
		t.Errorf("got %s for a good history", got)
	}
	for _, bad := range [][]visit{
		{{token: 1, enter: 2, leave: 7}, {token: 3, enter: 6}},
		{{token: 4, enter: 5, leave: 6}, {token: 3, enter: 7}},
	} {
		if got := overlaps(bad); len(got) != 1 {
			t.Errorf("got %v for %v", got, bad)
		}
	}
}

// TestExclusion kills and pauses random processes while workers keep entering a section. No two workers may be in it
// together, tokens only grow, and every acknowledged record exists exactly once. For a long run, use -rounds 200 -timeout 60m.
func TestExclusion(t *testing.T) {
	t.Parallel()
	cluster := processes.NewWith(t, 3, timeouts.Real)
	const path = "/section"
	session := newSection(t, cluster, path)
	var all []*worker
	running := make([]*worker, 4)
	start := func(i int) {
		running[i] = startWorker(t, cluster, path)
		all = append(all, running[i])
	}
	for i := range running {
		start(i)
	}
	r := rand.New(rand.NewPCG(*seedFlag, 6))
	faults := map[string]int{}
	for range *roundsFlag {
		i := r.IntN(len(running))
		w, server := running[i], cluster.Servers[r.IntN(len(cluster.Servers))]
		pause := time.Duration(r.IntN(300)) * time.Millisecond
		var what string
		switch r.IntN(6) {
		case 0, 1:
			what = "kill a client"
			w.kill()
			start(i)
		case 2:
			what = "pause a client for longer than its session"
			w.signal(syscall.SIGSTOP)
			time.Sleep(sessionTimeout + time.Second)
			w.signal(syscall.SIGCONT)
		case 3:
			what = "pause a client"
			w.signal(syscall.SIGSTOP)
			time.Sleep(pause)
			w.signal(syscall.SIGCONT)
		case 4:
			what = "kill a server"
			server.Kill()
			time.Sleep(pause)
			cluster.Start(server)
			cluster.AwaitServing(server)
		case 5:
			what = "pause a server"
			server.Signal(syscall.SIGSTOP)
			time.Sleep(4 * pause) // up to twice the time after which the others consider the server dead
			server.Signal(syscall.SIGCONT)
			cluster.AwaitServing(server)
		}
		faults[what]++
		before := entries(t, session, path)
		processes.Eventually(t, "a worker enters the section after: "+what, func() bool {
			return entries(t, session, path) > before+2
		})
	}
	for _, w := range running {
		w.kill()
	}
	for _, what := range slices.Sorted(maps.Keys(faults)) {
		t.Logf("%d times: %s", faults[what], what)
	}
	cluster.AwaitServing(cluster.Servers...)
	checkHistory(t, session, path, all...)
	cluster.SameHistories()
}

func entries(t *testing.T, k *client.Client, path string) int {
	t.Helper()
	stat, _, err := k.Exists(t.Context(), path+"/enter")
	if errors.Is(err, client.ErrConnectionLoss) {
		return 0
	}
	require.NoError(t, err)
	return int(stat.NumChildren)
}

// TestHolderDies kills a participant in every phase, alone and together with a server. The others then enter the
// section one at a time, and no acknowledged record is lost.
func TestHolderDies(t *testing.T) {
	t.Parallel()
	for _, phase := range []string{"asked", "waiting", "inside", "written"} {
		for _, server := range []string{"no server", "the leader", "a follower"} {
			t.Run(phase+" and "+server, func(t *testing.T) {
				t.Parallel()
				cluster := processes.New(t, 3)
				const path = "/section"
				session := newSection(t, cluster, path)
				lock := recipes.NewLock(session, path+"/lock", recipes.LockOptions{})
				var held *recipes.Held
				if phase == "waiting" {
					var err error
					held, err = lock.Acquire(t.Context())
					require.NoError(t, err)
				}
				victim := startWorker(t, cluster, path, workerStop+"="+phase)
				victim.await(phase)
				successors := []*worker{startWorker(t, cluster, path, workerOnce+"=1"), startWorker(t, cluster, path, workerOnce+"=1")}
				if phase != "asked" {
					successors[0].await("waiting")
					successors[1].await("waiting")
				}
				var down *processes.Server
				switch server {
				case "the leader":
					down = cluster.AwaitLeader()
				case "a follower":
					down = cluster.Followers()[0]
				}
				victim.kill()
				if down != nil {
					down.Kill()
				}
				if held != nil {
					assert.NoError(t, held.Release(t.Context()))
				}
				for _, successor := range successors {
					<-successor.ended
					successor.await("written")
				}
				if down != nil {
					cluster.Start(down)
					cluster.AwaitServing(down)
				}
				want := map[string]int{"asked": 2, "waiting": 2, "inside": 3, "written": 3}[phase]
				if all := checkHistory(t, session, path, append(successors, victim)...); len(all) != want {
					t.Errorf("got %d visits, %+v, want %d", len(all), all, want)
				}
			})
		}
	}
}

// TestTwoServersOfFiveDie kills the leader and a follower at once while a client is in the section. The client keeps
// the lock, and the next one enters after it.
func TestTwoServersOfFiveDie(t *testing.T) {
	t.Parallel()
	cluster := processes.New(t, 5)
	const path = "/five"
	session := newSection(t, cluster, path)
	held, err := recipes.NewLock(session, path+"/lock", recipes.LockOptions{}).Acquire(t.Context())
	require.NoError(t, err)
	successors := []*worker{startWorker(t, cluster, path, workerOnce+"=1"), startWorker(t, cluster, path, workerOnce+"=1")}
	successors[0].await("waiting")
	successors[1].await("waiting")
	processes.KillTogether(cluster.AwaitLeader(), cluster.Followers()[0])
	if err := held.Release(t.Context()); err != nil {
		t.Errorf("the holder lost its lock when two of five servers died: %v", err)
	}
	for _, successor := range successors {
		<-successor.ended
		successor.await("written")
	}
	cluster.StartAll()
	if all := checkHistory(t, session, path, successors...); len(all) != 2 {
		t.Errorf("got visits %+v, want 2", all)
	}
	cluster.SameHistories()
}
