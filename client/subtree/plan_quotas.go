package subtree

import (
	"context"
	"slices"
)

// checkQuotasAtOnce is for changes that are one transaction. The servers check that themselves, so it only refuses a
// plan that leaves no room for the steps of its counters.
func (p *Plan) checkQuotasAtOnce(ctx context.Context) error {
	isStated := func(l *lowCounter) bool { return l.stated }
	hasWrites := p.requestBytes > 0 || len(p.counters) > 0
	if !p.fits() || !hasWrites || !p.im.DryRun && !slices.ContainsFunc(p.counters, isStated) {
		return nil
	}
	l := readLedger(ctx, p.im.Client, p.im.Root)
	p.addDeletions(l)
	if err := p.addCreatesAndUpdates(l); err != nil {
		return err
	}
	l.ignoreExceeded()
	return p.judgeQuotas(l)
}

// checkQuotasInBatches refuses changes that would stop halfway at a quota.
func (p *Plan) checkQuotasInBatches(ctx context.Context) error {
	l := readLedger(ctx, p.im.Client, p.im.Root)
	l.ignoreExceeded() // either the servers do not enforce these and cannot say so, or they refuse the first write that adds to them
	if err := p.addCreatesAndUpdates(l); err != nil {
		return err
	}
	p.addDeletions(l)
	return p.judgeQuotas(l)
}

func (p *Plan) addDeletions(l *ledger) {
	for _, c := range p.deletions {
		l.add(c.Path, -1, -c.dataBytes)
	}
}

func (p *Plan) addCreatesAndUpdates(l *ledger) error {
	if len(l.quotas) == 0 {
		return nil
	}
	return p.Changes(func(changes []*Change) error {
		for _, c := range p.wanted(changes) {
			if c.Create {
				l.add(c.Path, 1, len(c.After))
			} else if c.isUpdate() {
				l.add(c.Path, 0, len(c.After)-len(c.Before))
			}
		}
		return nil
	})
}

// judgeQuotas adds the steps of the counters that the input states. A guessed counter that stays low fails no import.
func (p *Plan) judgeQuotas(l *ledger) (err error) {
	for _, counter := range p.counters {
		if counter.stated {
			l.addSteps(counter.parent)
		}
	}
	p.quotas, err = l.verdict()
	return err
}
