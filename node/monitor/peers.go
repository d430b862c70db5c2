package monitor

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/node/internal/linkprobe"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// peersEvery is how often the monitor looks for link probes that are due, and for failed dials.
const peersEvery = 5 * time.Second

// peerWatch is the state that RunPeerLinkChecks shares with the code that answers operators.
type peerWatch struct {
	transport atomic.Pointer[peer.Transport]
	woken     chan struct{}
}

// wake makes RunPeerLinkChecks start the link probes that are due.
func (w *peerWatch) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

// RunPeerLinkChecks does two jobs. While this server leads, it makes the other voters probe the links to each other, which
// they would need after the next election. While this server has no leader, it logs the failed dials. RunPeerLinkChecks
// returns once the server has ended and the running probes have finished. Closing t ends those probes.
func (m *Monitor) RunPeerLinkChecks(t *peer.Transport) {
	m.peers.transport.Store(t)
	var probes sync.WaitGroup
	defer probes.Wait()
	var outage outageLog
	for tick := time.Tick(peersEvery); ; {
		select {
		case <-m.ended:
			return
		case <-m.peers.woken:
		case <-tick:
			for _, text := range outage.failuresToLog(m.failedDialsWhileLeaderless()) {
				m.opt.Log.Warn().EmbedObject(diagnosis.NoService).Str("connection", text).Msg("cannot connect to another server")
			}
		}
		if m.role() != role.Leader {
			continue
		}
		var due []*linkprobe.Link
		m.runInLoop(func(r *replica.Replica) { due = r.RefreshSuccessorLinks().BeginDueProbes() })
		for _, l := range due {
			probes.Go(func() {
				obstacle := t.AskFollowerToProbe(l.Follower, l.Candidate)
				m.runInLoop(func(*replica.Replica) { l.FinishProbe(obstacle) })
				m.peers.wake() // the word "roll" may have asked for a newer probe
			})
		}
	}
}

// failedDialsWhileLeaderless describes the failed connection attempts that may explain why this server has no leader. It returns nil
// while the server serves clients: a failed dial then usually means that another server is down.
func (m *Monitor) failedDialsWhileLeaderless() []string {
	t := m.peers.transport.Load()
	if t == nil || m.engine.Stopping() || !m.lacksLeader() {
		return nil
	}
	return t.DescribeFailedDials()
}

// unreachableServers describes the failed connection attempts that failedDialsWhileLeaderless leaves out. Only 'zabkeeper status' can
// tell whether those servers are down, or run behind a closed port.
func (m *Monitor) unreachableServers() map[uint32]string {
	t := m.peers.transport.Load()
	if t == nil || m.engine.Stopping() || m.lacksLeader() {
		return nil
	}
	return t.FailedDialsByServer()
}

func (m *Monitor) lacksLeader() bool {
	mode := m.state.Mode()
	return mode == state.Closed || mode == state.ReadOnly
}

// outageLog decides when to log failed dials: once a minute, and whenever their number has grown.
type outageLog struct {
	lasts  bool // the previous check has found failures too
	logged int
	lines  loglimit.Limiter
}

// failuresToLog returns the failures that should be logged now. It returns nothing the first time that it sees failures, because
// dials also fail during a normal election or start.
func (o *outageLog) failuresToLog(failed []string) []string {
	if len(failed) == 0 || !o.lasts {
		*o = outageLog{lasts: len(failed) > 0}
		return nil
	}
	if len(failed) > o.logged {
		o.lines.Reset()
	}
	if !o.lines.Allow() {
		return nil
	}
	o.logged = len(failed)
	return failed
}
