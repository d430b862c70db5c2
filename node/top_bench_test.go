//go:build unix

package node

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// BenchmarkTop compares the processor time that a report takes with the time until 'zabkeeper top' asks for the next one. Each session has an
// address of its own, an ephemeral znode and ten watches.
func BenchmarkTop(b *testing.B) {
	for _, sessions := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(sessions), func(b *testing.B) {
			n, err := Open(Options{ID: 1, Standalone: true, Members: []engine.Member{{ID: 1, Voter: true}}, DataDir: b.TempDir(), ClientAddress: "127.0.0.1:0"})
			if err != nil {
				b.Fatal(err)
			}
			b.Cleanup(func() { _ = n.Close() })
			processes.Eventually(b, "the server serves", n.ServesReadWrite)
			addSessions(b, n, sessions)
			pause, before := 2*time.Second, processorTime(b)
			for b.Loop() {
				a, err := top.Send(b.Context(), n.ConnectInternal(), top.Request{Op: top.OpReport, TimeoutMs: 60_000})
				if err != nil || int(a.Report.Total.Ephemerals) != sessions {
					b.Fatal(a, err)
				}
				pause = max(pause, time.Duration(a.Report.PauseMs)*time.Millisecond)
			}
			b.ReportMetric(pause.Seconds(), "s-pause")
			b.ReportMetric(100*(processorTime(b)-before).Seconds()/float64(b.N)/pause.Seconds(), "%processor")
		})
	}
}

func processorTime(b *testing.B) time.Duration {
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		b.Fatal(err)
	}
	return time.Duration(used.Utime.Nano() + used.Stime.Nano())
}

func addSessions(b *testing.B, n *Node, count int) {
	for i := range count {
		id, path := tree.LocalSessionBit|uint64(i+1), fmt.Sprintf("/service-%d/member-%d", i%100, i)
		ids := tree.NewIdentities([]tree.Identity{{Scheme: "ip", ID: fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255)}})
		create := wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagEphemeral}
		n.engine.RunInLoop(func(r *replica.Replica) {
			r.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateSession, Origin: 1, Session: id, Identities: ids,
				Body: tree.AppendSessionBody(nil, 3_600_000, [16]byte{}, 0)}))
			r.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreateParents, Origin: 1, Session: id, Identities: ids,
				Body: create.AppendTTL(nil)}))
		})
		n.WithStateLocked(func(s *replica.State) {
			for w := range 10 {
				s.Watches.Add(tree.WatcherID(i), tree.WatchData, fmt.Appendf(nil, "%s/%d", path, w))
			}
		})
	}
	processes.Eventually(b, "the znodes exist", func() (all bool) {
		n.WithStateLocked(func(s *replica.State) { all = s.Tree.EphemeralCount() == count })
		return all
	})
}
