package replica

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/node/internal/resulthistory"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// State is the replicated state as of the record Zxid. It includes the summary of the history that a snapshot stores
// (Chain and Spans). Restarts, live traffic and the simulator all change it only through Apply.
type State struct {
	Tree  *tree.Tree
	Zxid  zxid.Zxid
	Chain uint64
	Spans []record.Span
	// Config is the configuration in force at Zxid, as encoded in record ConfigZxid; nil before the first
	// one.
	Config     []byte
	ConfigZxid zxid.Zxid

	// Watches is notified while transactions are applied; nil for no watches.
	Watches *tree.WatchRegistry
	// Results remembers the replies to writes; nil for none.
	Results *resulthistory.History
	// ZooKeeper, if not nil, is called after each record with the record's effect, encoded as an entry of Apache
	// ZooKeeper's transaction log.
	ZooKeeper func(after *State, entry []byte)

	clients sessionClients
	txn     tree.Transaction
	res     tree.Result

	multiSteps int64 // see TakeMultiOpCount
	unknown    error // see Err
}

// NewState returns the state before the first record.
func NewState() *State { return &State{Tree: tree.New()} }

// Apply applies one committed record. It returns nil for records that are not transactions. The results are
// valid until the next call. The caller must check Err.
func (s *State) Apply(r record.Record, sink tree.EventSink) (*tree.Transaction, *tree.Result) {
	return s.applyAndExportChanges(&r, sink)
}

// Err reports that Apply has met a record that only a later version understands. Without that record, this tree would
// differ from those of other servers. So the state stays as it was before that record, and Apply ignores all later
// records.
func (s *State) Err() error { return s.unknown }

// applyAndExportChanges is Apply without copying the record. It also passes the changes to the callback s.ZooKeeper, if that
// is set.
func (s *State) applyAndExportChanges(r *record.Record, sink tree.EventSink) (*tree.Transaction, *tree.Result) {
	if s.ZooKeeper == nil {
		return s.apply(r, sink)
	}
	s.Tree.NoteChanges()
	txn, res := s.apply(r, sink)
	if s.unknown == nil {
		s.ZooKeeper(s, s.Tree.AppendChanges(nil, r.Zxid, txn, res))
	}
	return txn, res
}

func (s *State) apply(r *record.Record, sink tree.EventSink) (*tree.Transaction, *tree.Result) {
	if s.unknown != nil {
		return nil, nil
	}
	if !r.Zxid.Follows(s.Zxid) {
		// Checked here first, so that the hot path does not allocate the arguments.
		invariant.Assert(false, "record %s applied after %s", r.Zxid, s.Zxid)
	}
	previous, previousChain := s.Zxid, s.Chain
	s.Zxid = r.Zxid
	s.Chain = r.Chain
	s.Spans = record.ExtendSpans(s.Spans, r.Zxid)
	switch r.Kind {
	case record.Transaction:
		if err := tree.DecodeTransaction(r.Body(), &s.txn); err != nil {
			if formats.IsUnknown(err) {
				s.haltAtUnknownRecord(previous, previousChain, err)
				return nil, nil
			}
			// Leaders never propose a malformed transaction. If one exists anyway, every replica skips it.
			s.Tree.SetLastApplied(r.Zxid)
			return nil, nil
		}
		s.Tree.Apply(r.Zxid, &s.txn, s.Watches, sink, &s.res)
		if s.res.Err != wire.OK {
			if err := s.txn.CheckKnown(); err != nil {
				s.haltAtUnknownRecord(previous, previousChain, err)
				return nil, nil
			}
		}
		s.clients.update(s.Tree, &s.txn, &s.res)
		if s.Results != nil {
			s.Results.Add(r.Zxid, &s.txn, &s.res)
		}
		s.multiSteps += int64(len(s.res.Multi))
		return &s.txn, &s.res
	case record.Epoch, record.Config:
		if len(r.Body()) == 0 {
			s.Tree.SetLastApplied(r.Zxid)
			return nil, nil
		}
		return s.applyConfig(*r, sink)
	}
	return nil, nil
}

// haltAtUnknownRecord takes the state back to record z, the last one before an unknown transaction. The unknown transaction has
// not changed the tree, so only the position needs to go back. Without this step, a snapshot could claim to contain
// that transaction.
func (s *State) haltAtUnknownRecord(z zxid.Zxid, chain uint64, why error) {
	s.unknown = fmt.Errorf("record %s: %w", s.Zxid, why)
	s.Zxid = z
	s.Chain = chain
	// The last span is that of z, because no epoch begins with a transaction.
	s.Spans[len(s.Spans)-1].Last = z.Counter()
	s.Tree.SetLastApplied(z)
}

// TakeMultiOpCount returns how many steps of multis were applied since the last call.
func (s *State) TakeMultiOpCount() int64 {
	steps := s.multiSteps
	s.multiSteps = 0
	return steps
}

// Prefetch loads the memory that the next records will access into the CPU caches.
func (s *State) Prefetch(next []record.Record) {
	var bodies [tree.PrefetchMax][]byte
	n := 0
	for i := range min(len(next), len(bodies)) {
		if r := &next[i]; r.Kind == record.Transaction {
			bodies[n] = r.Body()
			n++
		}
	}
	s.Tree.Prefetch(bodies[:n])
}

// applyConfig makes the configuration in r visible to clients. It returns a result only if a client asked for
// the configuration.
func (s *State) applyConfig(r record.Record, sink tree.EventSink) (*tree.Transaction, *tree.Result) {
	s.Config = slices.Clone(formats.Configuration(r.Body()))
	s.ConfigZxid = r.Zxid
	cfg, err := zab.DecodeConfiguration(s.Config)
	invariant.Assert(err == nil, "configuration at %s: %v", s.ConfigZxid, err)
	s.txn = tree.Transaction{
		Op:      tree.OpSetConfig,
		Origin:  cfg.Origin,
		Request: cfg.Request,
		Body:    configText(cfg, r.Zxid),
	}
	s.Tree.Apply(r.Zxid, &s.txn, s.Watches, sink, &s.res)
	if cfg.Origin == 0 {
		return nil, nil
	}
	return &s.txn, &s.res
}

// configText returns the content of /zookeeper/config: a line per member, the groups and weights of voters if
// there are any, and the version. It is empty for a standalone server, which has no address for others.
func configText(cfg *zab.Configuration, at zxid.Zxid) []byte {
	var b []byte
	if len(cfg.Members) > 1 || cfg.Members[0].Address != "" {
		for _, m := range cfg.Members {
			b = append(b, m.Line()+"\n"...)
		}
		b = appendGroupsAndWeights(b, cfg.Voters())
		b = fmt.Appendf(b, "version=%x", uint64(at))
	}
	return b
}

// appendGroupsAndWeights appends groups and weights in the format of a zoo.cfg.
func appendGroupsAndWeights(b []byte, voters []quorum.Voter) []byte {
	slices.SortStableFunc(voters, func(a, b quorum.Voter) int { return int(a.Group) - int(b.Group) })
	for i, v := range voters {
		if v.Group == 0 {
			continue
		}
		if first := i == 0 || voters[i-1].Group != v.Group; first {
			b = fmt.Appendf(b, "group.%d=%d", v.Group, v.ID)
		} else {
			b = fmt.Appendf(b, ":%d", v.ID)
		}
		if last := i == len(voters)-1 || voters[i+1].Group != v.Group; last {
			b = append(b, '\n')
		}
	}
	for _, v := range voters {
		if v.Weight > 1 {
			b = fmt.Appendf(b, "weight.%d=%d\n", v.ID, v.Weight)
		}
	}
	return b
}
