package engine

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Proposals describes a leader's records: their number, and their size in bytes.
type Proposals struct {
	Count, Last, Least, Longest atomic.Int64
	Acked                       latency.Meter // the time until a quorum had acknowledged a batch of them
	acks                        acks
}

// acks is how long each server takes to acknowledge a batch.
type acks struct {
	mu       sync.Mutex
	byServer map[zxid.ServerID]latency.Histogram
}

// AckLatencies returns how long each server took to acknowledge batches.
func (p *Proposals) AckLatencies() map[zxid.ServerID]latency.Histogram {
	p.acks.mu.Lock()
	defer p.acks.mu.Unlock()
	return maps.Clone(p.acks.byServer)
}

func (a *acks) observe(server zxid.ServerID, took time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.byServer == nil {
		a.byServer = map[zxid.ServerID]latency.Histogram{}
	}
	h := a.byServer[server]
	h.Add(took)
	a.byServer[server] = h
}

func (a *acks) forget(server zxid.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.byServer, server)
}

// recordProposalSizes counts the records of a batch.
func (p *Proposals) recordProposalSizes(ops []zab.PersistOp) {
	var count, last int64
	shortest := p.Least.Load()
	longest := p.Longest.Load()
	for i := range ops {
		for _, r := range ops[i].Records {
			count++
			last = int64(len(r.Raw))
			longest = max(longest, last)
			if shortest == 0 || last < shortest {
				shortest = last
			}
		}
	}
	if count > 0 { // store the totals once per batch
		p.Count.Add(count)
		p.Last.Store(last)
		p.Least.Store(shortest)
		p.Longest.Store(longest)
	}
}

// timedBatch is a batch of records for which the leader measures how long each server takes to acknowledge it. Only one
// batch is measured at a time.
type timedBatch struct {
	last           zxid.Zxid // 0 for none
	since          time.Duration
	committed      bool
	unacknowledged []zxid.ServerID // members that have not acknowledged it
}

// batchTimingMax limits how long the leader waits for all members to acknowledge a committed batch, because a member
// may be down.
const batchTimingMax = time.Second

// observeProposals counts the records that this server has received or proposed, and measures how long a quorum takes.
func (e *Engine) observeProposals(persist []zab.PersistOp) {
	core := e.replica.Core()
	if !core.IsLeader() {
		e.timedBatch = timedBatch{}
		for i := range persist {
			e.Counters.Received.Add(uint64(len(persist[i].Records)))
		}
		return
	}
	if e.timedBatch.last > 0 {
		e.observeAckLatencies(core)
	}
	if len(persist) == 0 {
		return
	}
	e.Counters.Proposals.recordProposalSizes(persist)
	if e.timedBatch.last == 0 && core.Last() > core.Committed() {
		e.startAckTimer(core)
	}
}

// startAckTimer makes the records that are not committed yet the timed batch.
func (e *Engine) startAckTimer(core *zab.Core) {
	cfg := core.Configuration()
	if cfg == nil {
		return
	}
	e.timedBatch = timedBatch{last: core.Last(), since: e.host.Now(), unacknowledged: e.timedBatch.unacknowledged[:0]}
	for i := range cfg.Members {
		e.timedBatch.unacknowledged = append(e.timedBatch.unacknowledged, cfg.Members[i].ID)
	}
}

// observeAckLatencies notes which servers have acknowledged the timed batch.
func (e *Engine) observeAckLatencies(core *zab.Core) {
	batch := &e.timedBatch
	took := e.host.Now() - batch.since
	if !batch.committed && core.Committed() >= batch.last {
		batch.committed = true
		e.Counters.Proposals.Acked.Observe(took)
	}
	batch.unacknowledged = slices.DeleteFunc(batch.unacknowledged, func(id zxid.ServerID) bool {
		done := core.Acknowledged(id) >= batch.last
		if done {
			e.Counters.Proposals.acks.observe(id, took)
		}
		return done
	})
	if batch.committed && (len(batch.unacknowledged) == 0 || took >= batchTimingMax) {
		batch.last = 0
	}
}
