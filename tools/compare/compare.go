package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// compare runs the measures (experiments) of a plan, and logs its progress. After every round and every measure, it
// calls the function 'save' with all results so far.
func compare(ctx context.Context, p plan, out io.Writer, save func(report) error) (err error) {
	list, err := selectMeasures(p.only)
	if err != nil {
		return err
	}
	lab, err := openLab(ctx, p, out)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lab.close()) }()
	result := &report{Rounds: p.rounds, Seconds: p.duration.Seconds()}
	if result.Machine, err = describe(ctx, &p, lab.dir); err != nil {
		return err
	}
	for _, s := range setups {
		if err := lab.takeInTurns(ctx, s, list, result, save); err != nil {
			return err
		}
	}
	for _, m := range list {
		if m.setup != nil {
			continue
		}
		lab.takeAll(ctx, &m, result)
		if err := save(*result); err != nil || ctx.Err() != nil {
			return errors.Join(err, context.Cause(ctx))
		}
	}
	return context.Cause(ctx)
}

// takeInTurns runs those measures in list whose setup is s. In each round, it runs each measure on one peer (one of the
// compared systems) after the other. The other peers' servers keep running in the meantime, because frozen servers
// would hold an election when they were resumed.
func (l *lab) takeInTurns(ctx context.Context, s *setup, list []measure, result *report, save func(report) error) error {
	list = slices.DeleteFunc(slices.Clone(list), func(m measure) bool { return m.setup != s })
	peers := slices.DeleteFunc(slices.Clone(l.plan.peers), func(peer string) bool {
		return !slices.ContainsFunc(list, func(m measure) bool { return m.supports(peer) })
	})
	if len(peers) == 0 {
		return nil
	}
	defer l.removeLoaded()
	failures := l.prepare(ctx, s, peers)
	for round := range l.plan.rounds {
		for _, m := range list {
			for _, peer := range peers {
				if m.supports(peer) {
					l.takeOne(ctx, &m, peer, round+1, failures[peer], result)
				}
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := save(*result); err != nil {
			return err
		}
	}
	return nil
}

// removeLoaded stops and removes the ensembles that stay up between rounds.
func (l *lab) removeLoaded() {
	for peer, e := range l.loaded {
		if err := e.remove(); err != nil {
			l.logf("%s: %v\n", peer, err)
		}
		delete(l.loaded, peer)
	}
}

// takeAll takes a measure on every peer.
func (l *lab) takeAll(ctx context.Context, m *measure, result *report) {
	for _, peer := range l.plan.peers {
		if m.supports(peer) {
			l.takeOne(ctx, m, peer, 1, nil, result)
		}
	}
}

// takeOne takes a measure on a peer and adds its runs to the report. A failure is also recorded as a run. If the
// argument 'failure' is not nil, the peer's ensemble could not be prepared, and only that error is recorded.
func (l *lab) takeOne(ctx context.Context, m *measure, peer string, round int, failure error, result *report) {
	if ctx.Err() != nil {
		return
	}
	l.otherCPUShares = nil
	begin := time.Now().UTC().Format(time.RFC3339)
	add := func(v values, err error) {
		entry := run{Measure: m.id, Peer: peer, Round: round, At: begin, Others: slices.Max(append(l.otherCPUShares, 0)), Values: v}
		if err != nil {
			entry.Error = err.Error()
		}
		result.Runs = append(result.Runs, entry)
		l.logf("%s: %s, round %d: %v %s\n", peer, m.title, round, v, entry.Error)
		round++
	}
	if failure == nil {
		failure = m.take(ctx, l, peer, func(v values) { add(v, nil) })
	}
	if failure != nil && ctx.Err() == nil { // a cancellation is not a failure of the peer
		add(nil, failure)
	}
}

func (l *lab) logf(format string, args ...any) {
	_, _ = fmt.Fprintf(l.out, time.Now().Format(time.RFC3339)+" "+format, args...)
}
