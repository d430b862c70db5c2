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

// divergesFromLog reports whether a snapshot that is ahead of the log has a stamp that the log should have made, but has not. A restore
// over existing znodes has the same effect, so this is no proof of two histories.
//
// It drops the snapshot's tree and reads it again, because the server may just have run out of memory with both trees.
func (d *Disk) divergesFromLog(s *replica.State, all []snapshot.Info) (bool, error) {
	s.Tree = nil
	logged, through := d.stampsOfLog(d.lastSharedWith(s), all)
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
	for stamp := range stamps(s.Tree, through) {
		if _, found := slices.BinarySearch(logged, stamp); !found {
			return true, nil
		}
	}
	return false, nil
}

// lastSharedWith returns the last record of the log that a snapshot claims to include. The log need not know that it is committed.
func (d *Disk) lastSharedWith(s *replica.State) zxid.Zxid {
	shared := d.committedInLog()
	for _, logged := range d.log.Spans() {
		for _, claimed := range s.Spans {
			if claimed.Epoch == logged.Epoch {
				shared = max(shared, zxid.New(logged.Epoch, min(logged.Last, claimed.Last)))
			}
		}
	}
	return shared
}

// stampsOfLog replays the log up to z, and returns the sorted stamps of that tree and its zxid. It returns none if the files do not give a
// complete tree, or if the tree is open to an import, which brings the stamps of another cluster.
func (d *Disk) stampsOfLog(z zxid.Zxid, all []snapshot.Info) (sorted []uint32, through zxid.Zxid) {
	c := Content{State: d.stateBeforeLog(all)}
	if c.State == nil || d.advance(&c, c.Zxid, z) != nil {
		return nil, 0
	}
	if !c.Tree.Mirror().InCharge() {
		return nil, 0
	}
	sorted = make([]uint32, 0, stampsPerZnode*c.Tree.NodeCount())
	sorted = slices.AppendSeq(sorted, stamps(c.Tree, c.Zxid))
	if hasOnlyRoot := len(sorted) <= stampsPerZnode; hasOnlyRoot {
		return nil, 0
	}
	slices.Sort(sorted)
	return sorted, c.Zxid
}

// stateBeforeLog returns the newest state that the log continues; nil if there is none.
func (d *Disk) stateBeforeLog(all []snapshot.Info) *replica.State {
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
