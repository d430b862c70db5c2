package faults

import (
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// silent drops what go-zookeeper logs.
var silent = log.New(io.Discard, "", 0)

// writers create numbered nodes until they are stopped, and remember which writes the servers have acknowledged.
type writers struct {
	t       *testing.T
	stop    atomic.Bool
	wg      sync.WaitGroup
	workers []*worker
}

// worker creates the children of one node, one after another.
type worker struct {
	path         string
	acknowledged atomic.Int64 // how many children were acknowledged; they are numbered from 0
}

const workersPerConnection = 8

func connect(t *testing.T, addresses ...string) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(addresses, 10*time.Second, zk.WithLogger(silent))
	require.NoError(t, err)
	return conn
}

// startWriters starts writers with several connections.
func startWriters(t *testing.T, cluster *processes.Cluster, connections int) *writers {
	t.Helper()
	w := &writers{t: t}
	first := connect(t, cluster.Addresses()...)
	for i := range connections {
		for j := range workersPerConnection {
			worker := &worker{path: fmt.Sprintf("/worker-%d-%d", i, j)}
			_, err := first.Create(worker.path, nil, 0, zk.WorldACL(zk.PermAll))
			require.NoError(t, err)
			w.workers = append(w.workers, worker)
		}
	}
	first.Close()
	for i := range connections {
		conn := connect(t, cluster.Addresses()...)
		var workers sync.WaitGroup
		for j := range workersPerConnection {
			workers.Go(func() { w.write(conn, w.workers[i*workersPerConnection+j]) })
		}
		w.wg.Go(func() {
			workers.Wait()
			conn.Close()
		})
	}
	return w
}

func (w *writers) write(conn *zk.Conn, worker *worker) {
	for !w.stop.Load() {
		_, err := conn.Create(worker.child(worker.acknowledged.Load()), nil, 0, zk.WorldACL(zk.PermAll))
		if err == nil || errors.Is(err, zk.ErrNodeExists) { // after a lost reply the node exists
			worker.acknowledged.Add(1)
		} else {
			time.Sleep(2 * time.Millisecond) // while the client library reconnects
		}
	}
}

func (worker *worker) child(number int64) string { return fmt.Sprintf("%s/%08d", worker.path, number) }

// answered returns how many writes the servers have acknowledged so far.
func (w *writers) answered() (n int64) {
	for _, worker := range w.workers {
		n += worker.acknowledged.Load()
	}
	return n
}

// finish stops the writers, and checks that every server has all acknowledged writes.
func (w *writers) finish(c *processes.Cluster) {
	w.t.Helper()
	w.stop.Store(true)
	w.wg.Wait()
	w.t.Logf("%d writes were acknowledged", w.answered())
	for _, p := range c.Servers {
		w.check(p)
	}
}

// check checks that a server has all acknowledged writes, created in order.
func (w *writers) check(server *processes.Server) {
	w.t.Helper()
	conn := connect(w.t, server.Client)
	defer conn.Close()
	processes.Eventually(w.t, fmt.Sprintf("server %d answers a sync", server.ID), func() bool {
		_, err := conn.Sync("/") // fails during an election, which an overloaded machine may cause
		return err == nil
	})
	for _, worker := range w.workers {
		children, _, err := conn.Children(worker.path)
		if err != nil {
			w.t.Fatalf("server %d: %s: %v", server.ID, worker.path, err)
		}
		slices.Sort(children)
		last, acknowledged := int64(0), worker.acknowledged.Load()
		for n := range acknowledged {
			if int(n) >= len(children) || worker.path+"/"+children[n] != worker.child(n) {
				w.t.Fatalf("server %d: the acknowledged write of %s was lost", server.ID, worker.child(n))
			}
			if n%max(1, acknowledged/50) != 0 {
				continue // a sample is enough for the order
			}
			_, stat, err := conn.Get(worker.child(n))
			if err != nil {
				w.t.Fatalf("server %d: %v", server.ID, err)
			}
			if stat.Czxid <= last {
				w.t.Fatalf("server %d: %s was created at 0x%x, an earlier one at 0x%x", server.ID, worker.child(n), stat.Czxid, last)
			}
			last = stat.Czxid
		}
	}
}
