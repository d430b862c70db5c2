package backup

import (
	"path/filepath"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// Outcomes finds out the results of a log's transactions. A log has only the requests, so Outcomes applies them to a
// copy of the tree. It begins with the oldest snapshot that the log continues.
type Outcomes struct {
	folder string
	ahead  []snapshot.Info // snapshots that the log has not reached, the newest first
	state  *replica.State  // nil while no snapshot fits
}

// NewOutcomes returns the Outcomes for the Records of dir.
func NewOutcomes(dir string) *Outcomes {
	o := &Outcomes{folder: filepath.Join(dir, snapshotDir)}
	o.ahead, _ = snapshot.List(vfs.OS{}, o.folder) // without snapshots, only a log from the beginning has outcomes
	o.use(replica.NewState())
	return o
}

func (o *Outcomes) use(s *replica.State) {
	s.Watches = tree.NewWatchRegistry() // without a registry, results lack the names of new znodes
	o.state = s
}

// Next returns the result of the log's next record, which is valid until the next call. It returns nil if the record is no
// transaction, or if no readable snapshot is old enough.
func (o *Outcomes) Next(r record.Record) *tree.Result {
	if !o.continues(r) {
		o.state = nil
	}
	for n := len(o.ahead); o.state == nil && n > 0 && o.ahead[n-1].Zxid < r.Zxid; n-- {
		info := o.ahead[n-1]
		o.ahead = o.ahead[:n-1]
		if !r.Zxid.Follows(info.Zxid) {
			continue
		}
		// Skip a snapshot that cannot be read, because a running server removes its old snapshots.
		if s, err := disk.ReadSnapshotState(vfs.OS{}, o.folder, info.Name, tree.OneByOne); err == nil {
			o.use(s)
			if !o.continues(r) {
				o.state = nil
			}
		}
	}
	if o.state == nil {
		return nil
	}
	if _, res := o.state.Apply(r, nil); r.Kind == record.Transaction {
		return res
	}
	return nil
}

func (o *Outcomes) continues(r record.Record) bool {
	return o.state != nil && r.Zxid.Follows(o.state.Zxid) && disk.CheckRecordFormatSupported(r) == nil &&
		record.NextChain(o.state.Chain, r.Zxid, r.Kind, r.Body()) == r.Chain
}
