package replica

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// threeReplicas is three replicas with perfect disks and links, which do at once what the replicas ask for. It counts
// the allocations of each replica.
type threeReplicas struct {
	t        *testing.T
	replicas [3]*Replica
	mallocs  [3]uint64
	bytes    [3]uint64
	links    [][2]int // follower, leader; a link's number is its index plus one
	replies  int
	now      clock.Millis
	counting bool
	drop     func(m *zab.Message) bool // nil for none
}

func newThreeReplicas(t *testing.T) *threeReplicas {
	cluster := &threeReplicas{t: t}
	var table []zab.Member
	for i := range cluster.replicas {
		table = append(table, zab.Member{ID: zxid.ServerID(i + 1), Voter: true})
	}
	for i := range cluster.replicas {
		cluster.replicas[i] = New(Options{ElectionTiming: election.DefaultTiming(), ExpiryGranule: 50,
			Random: rand.New(rand.NewPCG(1, uint64(i))),
			Zab: zab.Options{Self: zxid.ServerID(i + 1), Incarnation: zab.Incarnation{byte(i + 1)}, Table: table, Timing: zab.DefaultTiming(),
				HistoryBytes: zab.DefaultHistoryBytes, WindowBytes: zab.DefaultWindowBytes, WindowRecords: zab.DefaultWindowRecords,
				CounterLimit: zab.DefaultCounterLimit}}, zab.Recovered{}, NewState())
	}
	for range 2000 {
		cluster.tick()
		if cluster.serving() {
			return cluster
		}
	}
	t.Fatal("three perfect servers found no leader in 20 s of their time")
	return nil
}

func (r *threeReplicas) serving() bool {
	for _, server := range r.replicas {
		if !server.Core().Serving() {
			return false
		}
	}
	return true
}

func (r *threeReplicas) tick() {
	r.now += 10
	for i, server := range r.replicas {
		r.count(i, func() { server.Tick(r.now, int64(r.now)) })
	}
	r.settle()
}

// count runs do and adds its allocations to replica i.
func (r *threeReplicas) count(i int, do func()) {
	if !r.counting {
		do()
		return
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	do()
	runtime.ReadMemStats(&after)
	r.mallocs[i] += after.Mallocs - before.Mallocs
	r.bytes[i] += after.TotalAlloc - before.TotalAlloc
}

// settle does what the replicas ask for until none asks for anything.
func (r *threeReplicas) settle() {
	for busy := true; busy; {
		busy = false
		for i, server := range r.replicas {
			var rd Ready
			r.count(i, func() { rd = server.Ready() })
			busy = r.carryOut(i, &rd) || busy
		}
	}
}

func (r *threeReplicas) carryOut(i int, rd *Ready) bool {
	server := r.replicas[i]
	for k := range rd.Election {
		r.replicas[rd.Election[k].To-1].election.Step(&rd.Election[k].M)
	}
	for k := range rd.Send {
		if r.drop != nil && r.drop(&rd.Send[k].M) {
			continue
		}
		link := r.links[rd.Send[k].Link-1]
		to := link[0]
		if to == i {
			to = link[1]
		}
		r.count(to, func() { r.replicas[to].HandleMessage(rd.Send[k].Link, &rd.Send[k].M) })
	}
	if rd.Dial != 0 {
		r.links = append(r.links, [2]int{i, int(rd.Dial - 1)})
		id := zab.LinkID(len(r.links))
		r.replicas[rd.Dial-1].core.LinkUp(id, zxid.ServerID(i+1), zab.Incarnation{byte(i + 1)})
		server.core.LinkUp(id, rd.Dial, zab.Incarnation{byte(rd.Dial)})
	}
	if n := len(rd.Persist); n > 0 {
		r.count(i, func() { server.core.Persisted(rd.Persist[n-1].Seq) })
	}
	if rd.Apply {
		r.count(i, func() { server.Apply(r) })
	}
	return rd.Apply || rd.Dial != 0 || len(rd.Send)+len(rd.Persist)+len(rd.Election)+len(rd.Advice) > 0
}

func (r *threeReplicas) WatchEvent(tree.WatcherID, *tree.Event) {}

func (r *threeReplicas) Reply(_ uint64, _ zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	if res.Failed() {
		r.t.Errorf("operation %v: %v", txn.Op, res.Err)
	}
	r.replies++
}

func (r *threeReplicas) TakeReplyCost() int { return 0 }

func (r *threeReplicas) OnWriteApplied(*tree.Transaction, *tree.Result) {}

func (r *threeReplicas) SessionClosed(*tree.Result) {}

func (r *threeReplicas) SessionMoved(uint64, zxid.ServerID, uint64) {}

// server returns the leader or the first follower.
func (r *threeReplicas) server(role zab.Role) int {
	for i, server := range r.replicas {
		if server.Core().Role() == role {
			return i
		}
	}
	r.t.Fatalf("no server has role %v", role)
	return 0
}

// submit submits n transactions to replica i and waits for the replies.
func (r *threeReplicas) submit(i, n int, txn []byte) {
	before := r.replies
	framed := bytes.Repeat(tree.Frame(nil, txn), n)
	r.count(i, func() { r.replicas[i].SubmitWithRetry(framed) })
	r.settle()
	if r.replies != before+n {
		r.t.Fatalf("%d of %d transactions were answered", r.replies-before, n)
	}
}

// TestWriteAllocations compares the memory that a write allocates on each server, from its arrival to the reply,
// with a budget. Most bytes are the record itself, which the log, the followers and the history share, and
// queues that are passed on and not reused.
func TestWriteAllocations(t *testing.T) {
	const rounds = 200
	for _, test := range []struct {
		name             string
		client           zab.Role // of the server whose client writes
		batch            int
		leader, follower float64 // allocations for a write
		leaderBytes      float64
		followerBytes    float64
	}{
		{"leader, 100 at once", zab.Leading, 100, 0.25, 0.25, 720, 720},
		{"follower, 100 at once", zab.Following, 100, 0.25, 0.45, 720, 1400},
		{"leader, one", zab.Leading, 1, 20, 12, 2800, 1200},
		{"follower, one", zab.Following, 1, 20, 16, 2800, 1750},
	} {
		t.Run(test.name, func(t *testing.T) {
			cluster := newThreeReplicas(t)
			client, leader := cluster.server(test.client), cluster.server(zab.Leading)
			follower := client
			if client == leader {
				follower = cluster.server(zab.Following)
			}
			create := wire.CreateRequest{Path: []byte("/a"), Data: make([]byte, 100), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
			set := wire.SetDataRequest{Path: []byte("/a"), Data: make([]byte, 100), Version: -1}
			origin := zxid.ServerID(client + 1)
			cluster.submit(client, 1, tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, Origin: origin, Body: create.Append(nil)}))
			txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpSetData, Origin: origin, Body: set.Append(nil)})
			for range rounds {
				cluster.submit(client, test.batch, txn)
			}
			cluster.counting = true
			for range rounds {
				cluster.submit(client, test.batch, txn)
			}
			for _, server := range []struct {
				name          string
				i             int
				allocs, bytes float64
			}{{"leader", leader, test.leader, test.leaderBytes}, {"follower", follower, test.follower, test.followerBytes}} {
				writes := float64(rounds * test.batch)
				allocs, bytes := float64(cluster.mallocs[server.i])/writes, float64(cluster.bytes[server.i])/writes
				what := fmt.Sprintf("a write costs the %s %.2f allocations and %.0f bytes", server.name, allocs, bytes)
				t.Log(what)
				if allocs > server.allocs || bytes > server.bytes {
					t.Errorf("%s; the budget is %.2f and %.0f", what, server.allocs, server.bytes)
				}
			}
		})
	}
}

// TestTickAllocations: ticks without requests allocate almost nothing.
func TestTickAllocations(t *testing.T) {
	const ticks = 1000
	cluster := newThreeReplicas(t)
	cluster.counting = true
	for range ticks {
		cluster.tick()
	}
	for _, test := range []struct {
		role          zab.Role
		allocs, bytes float64
	}{{zab.Leading, 3.5, 350}, {zab.Following, 1.5, 190}} {
		i := cluster.server(test.role)
		allocs, bytes := float64(cluster.mallocs[i])/ticks, float64(cluster.bytes[i])/ticks
		t.Logf("a tick with role %v costs %.2f allocations and %.0f bytes", test.role, allocs, bytes)
		if allocs > test.allocs || bytes > test.bytes {
			t.Errorf("a tick with role %v costs %.2f allocations and %.0f bytes; the budget is %.2f and %.0f", test.role, allocs, bytes, test.allocs, test.bytes)
		}
	}
}
