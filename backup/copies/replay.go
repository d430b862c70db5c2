package copies

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// replay reads the part of a log that leads to a copy's newest state without a gap. A log has only requests, so replay
// applies them to the oldest snapshot that fits, to see which ones have changed something.
type replay struct {
	folder    string
	snapshots []snapshot.Info // those that the log has not reached, the newest first
	wanted    []Mark

	last  zxid.Zxid
	chain uint64
	state *replica.State // nil until a snapshot fits

	replacing bool // an import or a restore has begun to replace the tree
	history   history
}

// history is what a log tells about the time before a copy's newest state.
type history struct {
	lastChange Mark
	hasChange  bool // the field lastChange is valid
	// replacedAt is the last record with which an import or a restore has changed the tree; 0 for none.
	replacedAt zxid.Zxid
	// firstTree describes the earliest known tree since then, which is that of the record firstTreeAt; nil for none.
	firstTree   *survey
	firstTreeAt zxid.Zxid
	evidence    []evidence // for each wanted mark, since the tree was last replaced
}

var errReachedEnd = errors.New("the log has reached the newest state")

// hasLog is false for a backup that is only a snapshot.
func hasLog(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "log"))
	return err == nil
}

// readHistory returns false if the log in dir does not lead to the record 'end'.
func readHistory(dir string, end position, wanted []Mark) (history, bool) {
	r := &replay{folder: filepath.Join(dir, "snap"), wanted: wanted}
	r.snapshots, _ = snapshot.List(vfs.OS{}, r.folder) // a log that begins with the cluster needs none
	r.forget()
	next := func(rec record.Record) error {
		r.add(rec)
		if positionOf(rec.Zxid, rec.Chain) == end {
			return errReachedEnd
		}
		return nil
	}
	// Salvage also reads a damaged log, and records that are not marked as committed. A store has its logs in another form.
	_, err := wal.Salvage(vfs.OS{}, filepath.Join(dir, "log"), next)
	if errors.Is(err, wal.ErrMissing) {
		_, err = backup.Records(dir, next)
	}
	return r.history, errors.Is(err, errReachedEnd)
}

func positionOf(z zxid.Zxid, chain uint64) position { return position{z, uint32(chain)} }

// forget drops what earlier records have shown, because they may belong to another history.
func (r *replay) forget() {
	r.state = nil
	r.replacing = false
	r.history = history{evidence: make([]evidence, len(r.wanted))}
}

func continues(z zxid.Zxid, chain uint64, rec record.Record) bool {
	return rec.Zxid.Follows(z) && record.NextChain(chain, rec.Zxid, rec.Kind, rec.Body()) == rec.Chain
}

func (r *replay) add(rec record.Record) {
	if !continues(r.last, r.chain, rec) || disk.CheckRecordFormatSupported(rec) != nil {
		r.forget()
	}
	r.last, r.chain = rec.Zxid, rec.Chain
	if r.state == nil {
		r.begin(rec)
	}
	var txn tree.Transaction
	isTransaction := rec.Kind == record.Transaction && tree.DecodeTransaction(rec.Body(), &txn) == nil
	if isTransaction && replacesZnodes(&txn) {
		r.replacing = true
		r.history.replacedAt = rec.Zxid
		r.history.firstTree = nil
		clear(r.history.evidence)
	} else {
		for i, m := range r.wanted {
			r.history.evidence[i].addRecord(m, rec, txn.TimeMs)
		}
	}
	if r.state != nil {
		r.apply(rec)
	}
}

// begin loads the state that rec continues, if there is one.
func (r *replay) begin(rec record.Record) {
	if continues(0, 0, rec) {
		r.use(replica.NewState())
		return
	}
	for n := len(r.snapshots); n > 0 && r.snapshots[n-1].Zxid < rec.Zxid; n-- {
		info := r.snapshots[n-1]
		r.snapshots = r.snapshots[:n-1]
		if !rec.Zxid.Follows(info.Zxid) {
			continue
		}
		// A snapshot may be damaged, and a running server removes its old ones.
		state, err := disk.ReadSnapshotState(vfs.OS{}, r.folder, info.Name, tree.OneByOne)
		if err == nil && continues(state.Zxid, state.Chain, rec) {
			r.use(state)
			return
		}
	}
}

func (r *replay) use(state *replica.State) {
	r.state = state
	if isFilling(state.Tree) {
		r.replacing = true
		return
	}
	r.noteTree()
}

// isFilling reports whether an import or a restore has not finished.
func isFilling(t *tree.Tree) bool {
	_, copies := t.Mirror().Original()
	return copies
}

// noteTree takes the last change from the tree, which no replayed transaction has produced.
func (r *replay) noteTree() {
	s := surveyOf(r.state.Tree)
	r.history.lastChange = s.lastChange(positionOf(r.state.Zxid, r.state.Chain))
	r.history.hasChange = true
	for i, m := range r.wanted {
		r.history.evidence[i].addTree(m, s)
	}
	r.history.firstTree, r.history.firstTreeAt = s, r.state.Zxid
	r.replacing = false
}

func (r *replay) apply(rec record.Record) {
	var change disk.PersistentChange
	change.ApplyAndTrack(r.state, rec)
	switch {
	case r.state.Err() != nil:
		r.forget()
	case r.replacing && !isFilling(r.state.Tree):
		r.noteTree()
	case change.Zxid != 0:
		r.history.lastChange = markOf(change)
	}
}

// replacesZnodes reports whether a transaction is a step of an import or a restore that removes or adds znodes, or the last
// step. Up to that one, the log and the znodes may use the same zxids for the transactions of different clusters.
func replacesZnodes(txn *tree.Transaction) bool {
	if txn.Op != tree.OpMirror {
		return false
	}
	var request wire.MirrorRequest
	reader := wire.NewReader(txn.Body)
	request.Decode(&reader)
	return slices.Contains([]wire.MirrorStep{wire.MirrorClear, wire.MirrorNodes, wire.MirrorTransactions, wire.MirrorFinish}, request.Step)
}
