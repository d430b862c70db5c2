package zab

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file decides what is committed, from the disks alone. It shares no code with the cores, not even
// the arithmetic of quorums, so a fault of theirs cannot hide here.

// entry is a record with the whole history before it. It never changes, so copies of a cluster share it.
// nil is the empty history.
type entry struct {
	record.Record
	previous *entry
	config   *entry         // the newest entry up to this one that carries members
	members  *Configuration // what this entry carries, if anything
}

// extended returns the history e followed by r.
func (e *entry) extended(r record.Record) (*entry, error) {
	if !r.Zxid.Follows(e.zxid()) || r.Chain != record.NextChain(e.chain(), r.Zxid, r.Kind, r.Body()) {
		return nil, fmt.Errorf("%s does not continue a log that ends at %s (rule no-gaps)", shortZxid(r.Zxid), shortZxid(e.zxid()))
	}
	next := &entry{Record: r, previous: e, config: e.newestConfig()}
	if r.Kind == record.Transaction || len(r.Body()) == 0 {
		return next, nil
	}
	var err error
	next.members, err = DecodeConfiguration(r.Body())
	next.config = next
	return next, err
}

func (e *entry) zxid() zxid.Zxid {
	if e == nil {
		return 0
	}
	return e.Zxid
}

func (e *entry) chain() uint64 {
	if e == nil {
		return 0
	}
	return e.Chain
}

func (e *entry) newestConfig() *entry {
	if e == nil {
		return nil
	}
	return e.config
}

// upTo returns the history without the records after z.
func (e *entry) upTo(z zxid.Zxid) *entry {
	for e != nil && e.Zxid > z {
		e = e.previous
	}
	return e
}

// has reports whether the history has a record with the zxid z.
func (e *entry) has(z zxid.Zxid) bool { return e.upTo(z).zxid() == z }

// includes reports whether other is a prefix of this history.
func (e *entry) includes(other *entry) bool { return e.upTo(other.zxid()).chain() == other.chain() }

// after returns the records after z, the oldest first.
func (e *entry) after(z zxid.Zxid) []record.Record {
	var records []record.Record
	for ; e != nil && e.Zxid > z; e = e.previous {
		records = append(records, e.Record)
	}
	slices.Reverse(records)
	return records
}

func (e *entry) spans() []record.Span {
	var spans []record.Span
	for _, r := range e.after(0) {
		spans = record.ExtendSpans(spans, r.Zxid)
	}
	return spans
}

// directory numbers a data directory: each server has its first one, and a second one after it was wiped or replaced.
type directory int

const directoriesMax = 2 * serversMax

func (d directory) incarnation() Incarnation { return Incarnation{byte(d) + 1} }

func directoryOf(inc Incarnation) directory { return directory(inc[0] - 1) }

// isQuorum reports whether the directories for which has is true have most of the weight in most of the groups of cfg.
func isQuorum(cfg *Configuration, has func(directory) bool) bool {
	var yes, all [serversMax + 1]int
	for _, m := range cfg.Members {
		if !m.Voter {
			continue
		}
		weight := max(1, int(m.Vote.Weight))
		all[m.Vote.Group] += weight
		if m.Incarnation != (Incarnation{}) && has(directoryOf(m.Incarnation)) {
			yes[m.Vote.Group] += weight
		}
	}
	groups, won := 0, 0
	for g := range all {
		if all[g] > 0 {
			groups++
		}
		if 2*yes[g] > all[g] {
			won++
		}
	}
	return 2*won > groups
}

// ledger knows what is committed, whether or not any server knows it yet. A record is committed, and with it
// its history, once a quorum has stored it before promising a later epoch than the record's own.
type ledger struct {
	committed *entry
	epochs    []ledgerEpoch // those that were established
}

type ledgerEpoch struct {
	log    *entry                    // of its leader; it ends with a record of this epoch
	stored [directoriesMax]zxid.Zxid // what each disk had stored while this was its accepted epoch
}

func (l *ledger) epoch(e zxid.Epoch) *ledgerEpoch {
	for i := range l.epochs {
		if l.epochs[i].log.Zxid.Epoch() == e {
			return &l.epochs[i]
		}
	}
	return nil
}

// highestEpoch returns the highest epoch that was established; 0 for none.
func (l *ledger) highestEpoch() (highest zxid.Epoch) {
	for i := range l.epochs {
		highest = max(highest, l.epochs[i].log.Zxid.Epoch())
	}
	return highest
}

// log notes a record that a server has added to its log. The first to do so is the leader of its epoch.
func (l *ledger) log(e *entry) error {
	epoch := l.epoch(e.Zxid.Epoch())
	switch {
	case epoch == nil:
		l.epochs = append(l.epochs, ledgerEpoch{log: e})
		return l.checkLeaders()
	case e.includes(epoch.log):
		epoch.log = e
	case !epoch.log.includes(e):
		return fmt.Errorf("there are two records %s (rule same-zxid-same-history)", shortZxid(e.Zxid))
	}
	return nil
}

// store notes that a disk has a log that ends at z, and has accepted the given epoch.
func (l *ledger) store(d directory, accepted zxid.Epoch, z zxid.Zxid) error {
	epoch := l.epoch(accepted)
	if epoch == nil || z.Epoch() != accepted || z <= epoch.stored[d] {
		return nil
	}
	epoch.stored[d] = z
	return l.commit(epoch, epoch.log)
}

// commit commits as many of an epoch's records up to e as it can, the oldest first.
func (l *ledger) commit(epoch *ledgerEpoch, e *entry) error {
	if e.zxid().Epoch() != epoch.log.Zxid.Epoch() || l.committed.includes(e) {
		return nil
	}
	if err := l.commit(epoch, e.previous); err != nil {
		return err
	}
	if !l.hasQuorums(epoch, e) {
		return nil
	}
	if !e.includes(l.committed) {
		return fmt.Errorf("%s and %s are both committed, in different histories (one order)", shortZxid(e.Zxid), shortZxid(l.committed.Zxid))
	}
	l.committed = e
	return l.checkLeaders()
}

// hasQuorums reports whether e was stored by a quorum of every configuration in its history, from the newest committed one on.
func (l *ledger) hasQuorums(epoch *ledgerEpoch, e *entry) bool {
	stored := func(d directory) bool { return epoch.stored[d] >= e.Zxid }
	for config := e.config; config != nil; config = config.previous.newestConfig() {
		if !isQuorum(config.members, stored) {
			return false
		}
		if l.committed.includes(config) {
			break
		}
	}
	return true
}

// checkLeaders checks that the leaders of later epochs have what is committed.
func (l *ledger) checkLeaders() error {
	for i := range l.epochs {
		log := l.epochs[i].log
		if log.Zxid.Epoch() > l.committed.zxid().Epoch() && !log.includes(l.committed) {
			return fmt.Errorf("the leader of epoch %d lacks %s, which is committed (rule majority-commits)", log.Zxid.Epoch(),
				shortZxid(l.committed.Zxid))
		}
	}
	return nil
}
