package monitor

import (
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Status is what a server knows about itself in both of its phases: as a stand-in for a ZooKeeper, and as a node.
type Status struct {
	Role    engine.Role
	Mode    state.Mode
	Applied zxid.Zxid
	Clients int
	Waiting string // what the server waits for, although it may serve clients

	// Only a stand-in sets these. A node's parts are asked when an answer needs them.
	Self     wire.ServerStatus
	Znodes   int
	Rejected uint64 // clients
}

// ForStandIn returns the monitor of a server that stands in for a ZooKeeper. The leader has its clients' requests, sessions and
// watches, so the monitor observes idle parts, which report none. Answers that need more than their counters, or the disk, must
// check standIn.
func ForStandIn(o Options, status func() Status) *Monitor {
	empty := replica.NewState()
	empty.Watches = tree.NewWatchRegistry()
	m := New(o, Server{Engine: new(engine.Engine), State: state.New(empty)})
	m.clients, m.standIn = new(clients.Service), status
	return m
}

// needNode are the words and commands that a stand-in refuses, because their answers would be wrong.
var needNode = []string{"dump", "hash", "last_snapshot", "oper", "restore", "shed_connections", "snapshot"}

// ErrStandIn is a stand-in's answer to them.
var ErrStandIn = errors.New("this is not available while the server stands in for a ZooKeeper; ask the ZooKeeper that leads")

func (m *Monitor) lacks(name string) bool { return m.standIn != nil && slices.Contains(needNode, name) }

func (m *Monitor) status() Status {
	if m.standIn != nil {
		return m.standIn()
	}
	s := Status{Role: m.engine.Role(), Mode: m.state.Mode(), Applied: m.state.Applied(), Clients: m.clients.Count(),
		Waiting: m.engine.TableWaits()}
	if m.engine.Stopping() { // so that load balancers send no more clients
		s.Mode, s.Role.Why = state.Closed, m.engine.Trouble()
	}
	return s
}

func (m *Monitor) znodes() int {
	if m.standIn != nil {
		return m.standIn().Znodes
	}
	m.state.RLock()
	defer m.state.RUnlock()
	return m.state.Current().Tree.NodeCount()
}

// dirBytes returns -1 for sizes that are unknown.
func (m *Monitor) dirBytes() (snapshots, log int64) {
	if m.standIn != nil {
		return -1, -1
	}
	return m.disk.DirBytes()
}
