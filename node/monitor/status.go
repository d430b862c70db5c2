package monitor

import (
	"errors"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Status is what a server knows about itself. A server can have two phases: during a migration it first stands in for a
// ZooKeeper (a stand-in), and afterwards it runs as a normal server (a node).
type Status struct {
	Role    engine.Role
	Mode    state.Mode
	Applied zxid.Zxid
	Clients int
	Waiting string // what the server waits for, although it may serve clients

	// Only a stand-in sets these fields. On a node, the monitor reads the values from the server's components when it
	// needs them.
	Self     wire.ServerStatus
	Znodes   int
	Rejected uint64 // the number of client connections that were rejected

	// Only a node sets these.
	problem       string        // why the server cannot be relied on, although it may serve clients
	writesWait    bool          // the server leads, but cannot commit
	stuckFor      time.Duration // how long the disk has completed no write
	membersDiffer bool          // the members are not yet those of the edited node table
}

// ReadWrite is the Mode of a server that accepts all clients.
const ReadWrite = state.ReadWrite

func (s Status) role() role.Role { return role.Role(s.Role.Mode) }

// ForStandIn returns the monitor of a server that stands in for a ZooKeeper. Such a monitor has no engine, clients,
// state or disk. Commands get what they need from the functions in this file, which work in both phases. A command that
// uses one of these components directly must check standIn, or be listed in unavailableOnStandIn.
func ForStandIn(o Options, status func() Status) *Monitor {
	m := New(o, Server{})
	m.standIn = status
	return m
}

// unavailableOnStandIn are the words and commands that a stand-in refuses, because their replies would be wrong.
var unavailableOnStandIn = []string{"dump", "hash", "last_snapshot", "oper", "restore", "shed_connections", "snapshot"}

// ErrStandIn is the error for a four-letter word or an admin command that is unavailable while the server stands in for
// a ZooKeeper.
var ErrStandIn = errors.New("this is not available while the server stands in for a ZooKeeper; ask the ZooKeeper that leads")

func (m *Monitor) isUnavailableOnStandIn(name string) bool {
	return m.standIn != nil && slices.Contains(unavailableOnStandIn, name)
}

// status returns the server's Status. It takes no lock that the event loop holds for long, so health probes get a
// response even while the loop is stuck.
func (m *Monitor) status() Status {
	if m.standIn != nil {
		return m.standIn()
	}
	s := Status{
		Role:       m.engine.Role(),
		Mode:       m.state.Mode(),
		Applied:    m.state.Applied(),
		Clients:    m.clients.ConnectionCount(),
		Waiting:    m.engine.PendingTableChange(),
		problem:    m.engine.HealthProblem(),
		writesWait: m.engine.CommitsAreStalled(),
		stuckFor:   m.engine.DiskStuckFor(),
	}
	s.membersDiffer = s.Waiting != ""
	if m.engine.Stopping() { // so that load balancers send no more clients
		s.Mode = state.Closed
		s.Role.Why = m.engine.HealthProblem()
	}
	return s
}

// requestStatistics describes the requests of all clients. A stand-in has none, because the leading ZooKeeper handles
// them.
type requestStatistics struct {
	traffic     clients.Traffic
	outstanding int
	latency     latency.Sum
	deficit     clients.TokenDeficit
}

// requestStats returns the statistics of all clients' requests. It visits every connection, so a command should call it
// only once.
func (m *Monitor) requestStats() requestStatistics {
	if m.standIn != nil {
		return requestStatistics{}
	}
	s := requestStatistics{deficit: m.clients.TokenDeficit()}
	s.traffic, s.outstanding = m.clients.Traffic()
	// Do not call Service.Latency, because it would update the counters again, which Traffic has just done.
	s.latency = m.clients.Counters.Reads.Get().Sum
	s.latency.Merge(m.clients.Counters.Writes.Get().Sum)
	return s
}

// clientCounters returns zeros for a stand-in, so that dashboards find the same metrics in both phases.
func (m *Monitor) clientCounters() *counters.Counters {
	if m.standIn != nil {
		return new(counters.Counters)
	}
	return &m.clients.Counters
}

// engineCounters returns zeros for a stand-in, as clientCounters does.
func (m *Monitor) engineCounters() *engine.Counters {
	if m.standIn != nil {
		return new(engine.Counters)
	}
	return &m.engine.Counters
}

func (m *Monitor) digestMismatches() uint64 {
	if m.standIn != nil {
		return 0
	}
	return m.engine.DigestMismatches()
}

// conns returns the connections whose requests this server handles.
func (m *Monitor) conns() []*clients.Conn {
	if m.standIn != nil {
		return nil
	}
	return m.clients.Connections()
}

// resetConnectionStats resets the statistics of each connection.
func (m *Monitor) resetConnectionStats() {
	if m.standIn != nil {
		return
	}
	m.clients.ResetConnectionStats()
}

// resetStats resets the statistics of the server.
func (m *Monitor) resetStats() {
	if m.standIn != nil {
		return
	}
	m.clients.FlushConnCounters() // otherwise earlier reads would be counted after the reset
	m.clients.Counters.Reads.Reset()
	m.clients.Counters.Writes.Reset()
	m.clients.ResetTraffic()
}

// mirrorWaitReason says what the cluster is waiting for while its tree is only a copy of another cluster's; "" otherwise.
func (m *Monitor) mirrorWaitReason() string {
	if m.standIn != nil {
		return ""
	}
	m.state.RLock()
	defer m.state.RUnlock()
	return m.state.Current().Tree.Mirror().Waits()
}

func (m *Monitor) znodeCount() int {
	if m.standIn != nil {
		return m.standIn().Znodes
	}
	m.state.RLock()
	defer m.state.RUnlock()
	return m.state.Current().Tree.ListedNodeCount()
}

func (m *Monitor) watchCounts() (connections, paths, total int) {
	if m.standIn != nil {
		return 0, 0, 0
	}
	m.state.RLock()
	defer m.state.RUnlock()
	m.state.Watches.Lock()
	defer m.state.Watches.Unlock()
	return m.state.Current().Watches.DataWatchCounts()
}

// dirBytes returns -1 for sizes that are unknown.
func (m *Monitor) dirBytes() (snapshots, log int64) {
	if m.standIn != nil {
		return -1, -1
	}
	return m.disk.DirBytes()
}
