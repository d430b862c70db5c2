package disk

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"iter"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A snapshot that is ahead of the log has no chain hash in common with it. So this file compares their trees instead. Every znode has
// three stamps: when it was created, when its data last changed, and when its children did. In one history, all stamps that date
// from the log's records are also in the tree that the log gives.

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

// divergesFromLog reports whether a snapshot that is ahead of the log has a stamp that the log should have made, but has not. Restoring
// a backup of an earlier epoch over existing znodes has the same effect, so this is no proof of two histories.
//
// It drops the snapshot's tree and reads it again, because the server may just have run out of memory with both trees.
func (d *Disk) divergesFromLog(s *replica.State, all []snapshot.Info) (bool, error) {
	s.Tree = nil
	logged := d.stampsOfLog(all)
	whole, err := ReadState(d.opt.FS, d.dir.SnapDir(), snapshot.Name(s.Zxid), d.opt.Together)
	if err != nil {
		if d.headersOnly {
			return false, nil // a start would have skipped this snapshot
		}
		return false, err
	}
	s.Tree = whole.Tree
	if len(logged) == 0 || !s.Tree.Mirror().InCharge() {
		return false, nil
	}
	for stamp := range stamps(s.Tree, d.log.Last()) {
		if _, found := slices.BinarySearch(logged, stamp); !found {
			return true, nil
		}
	}
	return false, nil
}

// stampsOfLog replays the log, and returns the sorted stamps of its tree. It returns none if the files do not give a
// complete tree, or if the tree is open to an import, which brings the stamps of another cluster.
func (d *Disk) stampsOfLog(all []snapshot.Info) []uint32 {
	c := Content{State: d.stateThatLogContinues(all)}
	if c.State == nil || d.advance(&c, c.Zxid, d.log.Last()) != nil {
		return nil
	}
	if !c.Tree.Mirror().InCharge() || isUnused(c.Tree) {
		return nil
	}
	sorted := make([]uint32, 0, stampsPerZnode*c.Tree.NodeCount())
	sorted = slices.AppendSeq(sorted, stamps(c.Tree, c.Zxid))
	slices.Sort(sorted)
	return sorted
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

const stampsPerZnode = 3

// stamps yields a hash of each stamp up to z, except for the server's own znodes. A collision can hide a difference, but not invent one.
func stamps(t *tree.Tree, z zxid.Zxid) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		var encoded []byte
		for n := range t.MirrorNodes {
			if string(n.Path) == "/zookeeper" || bytes.HasPrefix(n.Path, []byte("/zookeeper/")) {
				continue
			}
			all := [stampsPerZnode]struct{ zxid, detail int64 }{
				{n.Czxid, n.Ctime},
				{n.Mzxid, n.Mtime},
				{n.Pzxid, n.Created},
			}
			for kind, stamp := range all {
				if zxid.Zxid(stamp.zxid) > z {
					continue
				}
				encoded = append(encoded[:0], byte(kind))
				encoded = binary.AppendVarint(encoded, stamp.zxid)
				encoded = binary.AppendVarint(encoded, stamp.detail)
				encoded = append(encoded, n.Path...)
				if !yield(crc32.ChecksumIEEE(encoded)) {
					return
				}
			}
		}
	}
}
