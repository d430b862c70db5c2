package footprint

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// meter measures one program. The servers that go away are observers, which catch up as voters do, but never take the
// lead.
type meter struct {
	t                          *testing.T
	cluster                    *processes.Cluster
	leader, returning, emptied *processes.Server
	bill                       bill
}

func measure(t *testing.T, program string, l load) bill {
	specs := processes.Loopback(t, 3)
	specs[1].Words = "role=observer"
	specs[2].Words = "role=observer"
	c := processes.Prepare(t, specs, "")
	c.Program = program
	c.StartAll()
	m := &meter{
		t:         t,
		cluster:   c,
		leader:    c.Servers[0],
		returning: c.Servers[1],
		emptied:   c.Servers[2],
		bill:      bill{},
	}
	l.fill(t, m.leader, m.awaitSnapshot)
	c.Settle()
	m.stop(m.returning)
	m.stop(m.emptied)
	for range l.rounds {
		for range l.steps {
			l.rewrite(t, m.leader, m.awaitSnapshot)
			m.countTraffic(toBackup, m.backUp)
			require.NoError(t, os.RemoveAll(m.emptied.Data))
			m.catchUp(toEmptied, m.emptied)
		}
		m.catchUp(toReturning, m.returning)
		m.restartLeader()
	}
	m.bill[toBackup] /= float64(l.rounds * l.steps)
	m.bill[toEmptied] /= float64(l.rounds * l.steps)
	m.bill[toReturning] /= float64(l.rounds)
	m.bill[restartRead] /= float64(l.rounds)
	m.bill[syncs] = countSyncs(t, program, l)
	return m.bill
}

// catchUp runs a server until it has all of the leader's transactions, and counts the traffic.
func (m *meter) catchUp(p price, s *processes.Server) {
	m.countTraffic(p, func() {
		m.cluster.Start(s)
		m.cluster.AwaitServing(s)
		processes.Eventually(m.t, "the server has caught up", func() bool {
			applied := s.Zxid()
			return applied != 0 && applied == m.leader.Zxid()
		})
	})
	m.stop(s)
}

func (m *meter) backUp() {
	folder := m.t.TempDir()
	processes.Must(m.t, m.cluster.Program, "backup", "create", folder, m.leader.Client)
	require.NoError(m.t, os.RemoveAll(folder))
}

func (m *meter) restartLeader() {
	m.stop(m.leader)
	m.cluster.Start(m.leader)
	m.cluster.AwaitServing(m.leader)
	m.bill[restartRead] += m.counter(m.leader, "io", "rchar") / 1e6
}

func (m *meter) stop(s *processes.Server) {
	m.bill[memory] = max(m.bill[memory], m.counter(s, "status", "VmHWM")*1024/1e6)
	s.Kill()
}

func (m *meter) countTraffic(p price, transfer func()) {
	before := m.counter(m.leader, "net/dev", "lo")
	transfer()
	m.bill[p] += (m.counter(m.leader, "net/dev", "lo") - before) / 1e6
}

// counter returns a number from a file in /proc.
func (m *meter) counter(s *processes.Server, file, name string) float64 {
	text, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(s.PID()), file))
	require.NoError(m.t, err)
	found := regexp.MustCompile(name + `:\s*(\d+)`).FindSubmatch(text)
	require.NotNil(m.t, found, "%s has no %s", file, name)
	n, err := strconv.ParseFloat(string(found[1]), 64)
	require.NoError(m.t, err)
	return n
}

// awaitSnapshot notes the leader's disk space until it writes no snapshot. A load that outran the snapshots would make all prices
// depend on the speed of the machine.
func (m *meter) awaitSnapshot() {
	processes.Eventually(m.t, "the snapshot is complete", func() bool {
		m.bill[diskSpace] = max(m.bill[diskSpace], megabytesIn(m.leader.Data))
		unfinished, err := filepath.Glob(filepath.Join(m.leader.Data, "snap", "*tmp*"))
		return err == nil && len(unfinished) == 0
	})
}

// megabytesIn skips the files that the server removes in the meantime.
func megabytesIn(dir string) (sum float64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			sum += float64(info.Size()) / 1e6
		}
		return nil
	})
	return sum
}

// countSyncs returns the syncs for each write of a trickle. It refuses the server asynchronous I/O, in which strace sees no syncs.
func countSyncs(t *testing.T, program string, l load) float64 {
	const writes, pause = 40, 100 * time.Millisecond
	trace := filepath.Join(t.TempDir(), "trace")
	specs := processes.Loopback(t, 1)
	specs[0].Command = []string{"strace", "-D", "-f", "-o", trace, "-e", "trace=fsync,fdatasync,io_setup,io_uring_setup",
		"-e", "inject=io_setup,io_uring_setup:error=ENOSYS"}
	// After a slow sync, a server would wait longer than the pause before it seals its log.
	specs[0].Command = append(specs[0].Command, "-e", "inject=fsync,fdatasync:retval=0")
	c := processes.Prepare(t, specs, "")
	c.Program = program
	c.StartAll()
	count := func() int {
		text, err := os.ReadFile(trace)
		require.NoError(t, err)
		return bytes.Count(text, []byte("sync("))
	}
	session := c.Connect(t)
	before := count()
	for range writes {
		_, err := session.Set(t.Context(), "/", l.value(), -1)
		require.NoError(t, err)
		time.Sleep(pause)
	}
	return float64(count()-before) / writes
}
