package node

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// With a low limit, servers send only some of their rows, and with a high one, all of them.
func TestTopHasTheTrueCountsInEveryOrder(t *testing.T) {
	t.Parallel()
	c, random := newCluster(t, 3), rand.New(rand.NewPCG(1, 2))
	c.awaitServing()
	watches, ephemerals, sessions := map[string]float64{}, map[string]float64{}, map[string]float64{}
	count := func(counts map[string]float64, address, session, path string) {
		counts[address]++
		counts[session]++
		for ; path != ""; path = wire.Parent(path) {
			counts[path]++
		}
	}
	anyPath := func(name string) string { return fmt.Sprintf("/%d/%d/%s", random.IntN(5), random.IntN(3), name) }
	for i := range 24 {
		address := fmt.Sprintf("10.0.0.%d", 1+random.IntN(6))
		var owned []string
		for n := range random.IntN(4) {
			owned = append(owned, anyPath(fmt.Sprintf("e%d-%d", i, n)))
		}
		zk := c.openSession(client.Options{Dialer: c.nodes[i%3].dialerFrom(address), SessionTimeout: time.Minute}, "alice", owned...)
		session := fmt.Sprintf("0x%x", zk.SessionID())
		sessions[address]++
		sessions[session]++
		for _, path := range owned {
			count(ephemerals, address, session, path)
		}
		for n := range random.IntN(4) {
			path := anyPath(fmt.Sprint("w", n))
			processes.Eventually(t, "a watch is set", func() bool { _, _, _, err := zk.ExistsW(t.Context(), path); return err == nil })
			count(watches, address, session, path)
		}
	}
	for _, limit := range []int{1, 2, 100} {
		for i, sort := range append(top.Columns[:], "") {
			processes.Eventually(t, fmt.Sprintf("%d rows by %q are right", limit, sort), func() bool { // a follower may lag
				r := c.askTop(i%3, top.Request{Op: top.OpReport, Query: top.Query{Sort: sort, Limit: limit}}).Report
				rows := map[string]top.Row{}
				for _, row := range r.Clients {
					rows[row.Session] = row
				}
				for _, row := range r.Addresses {
					rows[row.Address] = row
				}
				for _, row := range r.Subtrees {
					rows[row.Path] = row
				}
				for key, row := range rows {
					if row.Watches != watches[key] || row.Ephemerals != ephemerals[key] || row.Sessions != sessions[key] {
						return false
					}
				}
				return sort != "watches" || len(r.Addresses) >= min(limit, 2)
			})
		}
	}
}

func TestTopCountsAMultiWhereItWrites(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	options := client.Options{Dialer: c.nodes[0].dialerFrom("10.0.0.1"), SessionTimeout: time.Minute}
	zk := c.openSession(options, "alice", "/app/lock", "/app/a/1", "/app/a/2", "/app/b")
	processes.Eventually(t, "only the multis are left in the sample", func() bool {
		var txn client.Ops
		txn.Check("/app/lock", client.AnyVersion)
		for _, path := range []string{"/app/a/1", "/app/b", "/app/a/2"} {
			txn.Set(path, nil, client.AnyVersion)
		}
		_, err := zk.Multi(t.Context(), &txn)
		r := c.askTop(0, top.Request{Op: top.OpReport, Query: top.Query{Path: "/app"}}).Report
		for _, path := range []string{"/app", "/app/a", "/app/a/1", "/app/a/2", "/app/b"} {
			if rowOf(r.Subtrees, path).Writes != r.Total.Writes {
				return false
			}
		}
		return err == nil && r.Total.Writes > 0 && rowOf(r.Subtrees, "/app/lock").Writes == 0
	})
}

// askSelf returns the server's reply to the four-letter word.
func (n *Node) askSelf(t *testing.T) (self diagnosis.Self) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(n.word("self")), &self))
	return self
}

func TestProbesAreNoClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	probe := c.nodes[0].ConnectInternal()
	defer probe.Close()
	require.Zero(t, *c.nodes[0].askSelf(t).Figures.Clients)
	c.openSession(client.Options{Dialer: c.nodes[0].dialerFrom("10.0.0.1"), SessionTimeout: time.Minute}, "alice")
	require.Equal(t, 1, *c.nodes[0].askSelf(t).Figures.Clients)
}

func TestPingsAreNoReadsForPeople(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.awaitServing()
	n := c.nodes[0]
	c.openSession(client.Options{Dialer: n.dialerFrom("10.0.0.1"), SessionTimeout: 4 * time.Second}, "alice")
	before := n.askSelf(t).Figures.Reads
	processes.Eventually(t, "ZooKeeper's metrics count a ping", func() bool { return int64(n.clients.Counters.Reads.Get().Count) > before })
	require.Equal(t, before, n.askSelf(t).Figures.Reads)
}
