package disk

import (
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
)

// A snapshot that is ahead of the log has no chain hash in common with it. So this file compares their trees instead.

// needsComparison reports whether load must ask divergesFromLog, which takes about as long as a start.
func (d *Disk) needsComparison(s *replica.State) bool {
	switch {
	case d.stopIsKnown || !d.wouldDropRecords(s.Zxid):
		return false
	case s.Zxid.Epoch() != d.log.Last().Epoch():
		// Another leader may have dropped the end of the log, or a restore begun the epoch. whyNotReceived checks the epochs.
		return false
	case d.headersOnly:
		return d.isOnlyVoter(s) // the caller only asks whether a start would fail
	}
	return true
}

// divergesFromLog reports whether a snapshot that is ahead of the log cannot have come from the log's tree. Restoring
// a backup of an earlier epoch over existing znodes has the same effect, so this is no proof of two histories.
//
// It drops the snapshot's tree and reads it again, because the server may just have run out of memory with both trees.
func (d *Disk) divergesFromLog(s *replica.State, all []snapshot.Info) (bool, error) {
	s.Tree = nil
	logged := d.outlineOfLog(all)
	whole, err := ReadState(d.opt.FS, d.dir.SnapDir(), snapshot.Name(s.Zxid), d.opt.Together)
	if err != nil {
		if d.headersOnly {
			return false, nil // a start would have skipped this snapshot
		}
		return false, err
	}
	s.Tree = whole.Tree
	return logged != nil && s.Tree.Mirror().InCharge() && !logged.canLeadTo(s.Tree), nil
}

// outlineOfLog replays the log, and returns the outline of its tree. It returns nil if the files do not give a complete tree, or if the
// tree is open to an import, which brings the stamps of another cluster.
func (d *Disk) outlineOfLog(all []snapshot.Info) *outline {
	c := Content{State: d.stateThatLogContinues(all)}
	if c.State == nil || d.advance(&c, c.Zxid, d.log.Last()) != nil {
		return nil
	}
	if !c.Tree.Mirror().InCharge() || isUnused(c.Tree) {
		return nil
	}
	return newOutline(c.Tree, c.Zxid)
}

// isUnused reports whether no client has ever changed the root or its list of children.
func isUnused(t *tree.Tree) bool {
	for root := range t.MirrorNodes {
		return root.Mzxid == 0 && root.Pzxid == 0
	}
	return true
}

// stateThatLogContinues returns the newest state that the log continues; nil if there is none.
func (d *Disk) stateThatLogContinues(all []snapshot.Info) *replica.State {
	base, _ := d.log.Base()
	for _, info := range all {
		if info.Zxid < base || !d.log.Continues(info.Zxid) {
			continue
		}
		s, err := ReadState(d.opt.FS, d.dir.SnapDir(), info.Name, d.opt.Together)
		if err != nil {
			continue
		}
		if has, _ := d.log.Has(wal.Position{Zxid: s.Zxid, Chain: s.Chain}); has {
			return s
		}
	}
	if base == 0 {
		return replica.NewState()
	}
	return nil
}
