package disk

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/remedy"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Copies of a directory that have run separately use the same zxids and file names for different writes. A copy or a mount can bring their
// files together, and only the operator knows which are the real ones (rule destroy-nothing-unread).

// ErrTwoHistories says that files contradict each other in a way that no crash explains.
var ErrTwoHistories = errors.New("the data directory has files of two histories")

// checkPlace returns ErrTwoHistories if another log has taken the place of the open one. Any goroutine may call it.
func (d *Disk) checkPlace() error {
	supplanted, err := d.log.IsSupplanted()
	if !supplanted {
		return err
	}
	return fmt.Errorf("%w: while the server ran, a mount or a copy has put another log into %s. That one ends with %s, and the server's "+
		"own with %s. The server has changed neither, and its next start uses the files that are there now. Keep the earlier ones, "+
		"which may have the only copy of some writes",
		ErrTwoHistories, d.logDir, LastWrite(d.opt.FS, d.logDir, math.MaxUint64), d.ownLastWrite())
}

// ownLastWrite describes the end of the open log.
func (d *Disk) ownLastWrite() string {
	last := d.log.Last()
	return describeWrite(last, orderedMs(d.recordAt(last)))
}

// recordAt returns a record of the log. One that begins an epoch or is unreadable comes back as an empty record of kind Epoch.
func (d *Disk) recordAt(z zxid.Zxid) record.Record {
	raw, _ := d.log.Read(z-1, 1, nil)
	if len(raw) == 0 || record.View(raw).Zxid != z {
		return record.Record{Kind: record.Epoch}
	}
	return record.View(raw)
}

// checkHistory returns ErrTwoHistories if a start must not combine the state of a snapshot with the log.
func (d *Disk) checkHistory(s *replica.State, all []snapshot.Info) error {
	why, err := d.contradiction(s)
	if why == "" {
		return err
	}
	logEnd := d.log.Last()
	if d.hasLeftovers {
		base, _ := d.log.Base()
		logEnd = max(base, 1) - 1
	}
	return fmt.Errorf("%w: %s %s. The snapshot ends with %s, and the log in %s with %s. The server has changed neither. "+
		"If you have copied a directory over another one, copy it again, into empty folders.%s "+
		"'zabkeeper backup restore --salvage' reads the snapshot's data",
		ErrTwoHistories, path.Join(d.dir.SnapDir(), snapshot.Name(s.Zxid)), why, d.lastWriteOf(s),
		d.logDir, LastWrite(d.opt.FS, d.logDir, logEnd), d.howToKeepLog(all))
}

// contradiction says why a snapshot does not belong to the log; "" if nothing shows that.
func (d *Disk) contradiction(s *replica.State) (why string, err error) {
	if s.Zxid == 0 {
		return "", nil
	}
	if d.supersedesLog(s.Zxid) {
		return d.whyNotReceived(s), nil
	}
	has, err := d.log.Has(wal.Position{Zxid: s.Zxid, Chain: s.Chain})
	switch {
	case err != nil:
		return "", err
	case !has:
		return "has other writes than the log", nil
	case d.hasLeftovers && !d.endsAtStop():
		return d.whyNotCovered(s), nil
	}
	return "", nil
}

// whyNotReceived says why a snapshot that would replace the log is neither a leader's nor the server's own; "" if it can be.
func (d *Disk) whyNotReceived(s *replica.State) string {
	committed := d.committedInLog()
	switch {
	case s.Zxid.Epoch() > max(d.dir.Meta().Accepted, d.log.Last().Epoch()): // a leader sends nothing before the promise is durable
		return "is of an epoch that this server has never reached"
	case !includesAll(s, record.CutSpans(d.log.Spans(), committed)):
		return "lacks committed writes of the log"
	case s.ConfigZxid <= committed && d.recordAt(s.ConfigZxid).Kind == record.Transaction:
		return "has a change of the members that the log lacks"
	case !d.isOnlyVoter(s):
		return ""
	case d.stopIsKnown && s.Zxid > d.stoppedAt:
		return "is from after this server's stop, although no other server can have sent it"
	case !d.stopIsKnown && d.timesDisagree(s): // otherwise a backup of the running server has copied the log before the snapshot
		return "has writes whose times do not fit the log"
	}
	return ""
}

// timesDisagree reports whether the times of a snapshot's znodes speak against its continuing the log. A clock that was set back can
// cause that too, so it stops a server only where no crash explains the snapshot.
func (d *Disk) timesDisagree(s *replica.State) bool {
	last, lastMs, _ := findWrite(d.opt.FS, d.logDir, d.log.Last())
	for n := range d.treeOf(s).MirrorNodes {
		if zxid.Zxid(n.Mzxid) > last && n.Mtime < lastMs && !bytes.HasPrefix(n.Path, []byte("/zookeeper/")) {
			return true
		}
	}
	return d.hasLaterWrite(s, last)
}

// hasLaterWrite reports whether a snapshot's newest change of a znode up to z was made later than the log's record with the same zxid.
func (d *Disk) hasLaterWrite(s *replica.State, z zxid.Zxid) bool {
	var shared zxid.Zxid
	var sharedMs, loggedMs int64
	for n := range d.treeOf(s).MirrorNodes {
		if changed := zxid.Zxid(n.Mzxid); changed <= z && changed > shared {
			shared, sharedMs = changed, n.Mtime
		}
	}
	logged, err := wal.Find(d.opt.FS, d.logDir, shared, func(r record.Record) { loggedMs = orderedMs(r) })
	if err != nil || logged.Zxid != shared || loggedMs == 0 {
		return false
	}
	return sharedMs > loggedMs // an imported znode keeps its earlier time
}

// treeOf returns the tree of a snapshot, of which load may have read only the header; an empty one if it is unreadable.
func (d *Disk) treeOf(s *replica.State) *tree.Tree {
	if s.Tree == nil {
		s.Tree = tree.New()
		if whole, err := ReadState(d.opt.FS, d.dir.SnapDir(), snapshot.Name(s.Zxid), d.opt.Together); err == nil {
			s.Tree = whole.Tree
		}
	}
	return s.Tree
}

// whyNotCovered says why a snapshot cannot stand in for the segments that a start would leave out; "" if it can.
func (d *Disk) whyNotCovered(s *replica.State) string {
	if s.Zxid.Epoch() > d.dir.Meta().Accepted || d.stopIsKnown && s.Zxid > d.stoppedAt {
		return "and some segments are from after this server's last run"
	}
	for _, damage := range d.skipped {
		if !includesAll(s, record.ExtendSpans(nil, damage.After)) {
			return "lacks writes of " + damage.File
		}
		beforeGap, beforeGapMs, _ := findWrite(d.opt.FS, d.logDir, min(damage.After, d.logFrom-1))
		if d.hasLaterWrite(s, beforeGap) {
			return "has other writes than " + damage.File
		}
		afterGapMs := orderedMs(d.recordAt(d.logFrom + 1))
		if damage.After.Epoch() == d.logFrom.Epoch() && afterGapMs != 0 && beforeGapMs > afterGapMs { // one leader has one clock
			return "belongs to segments that were written before the end of " + damage.File
		}
	}
	return ""
}

// committedInLog returns the last record that the log has and knows to be committed; 0 for none.
func (d *Disk) committedInLog() zxid.Zxid {
	base, _ := d.log.Base()
	if z := d.log.Committed(); z > base && d.log.Continues(z) {
		return z
	}
	return 0
}

// includesAll reports whether a state's history has the zxids of an epoch vector, as far as the state's own vector reaches back.
func includesAll(s *replica.State, spans []record.Span) bool {
	for _, span := range spans {
		covers := func(own record.Span) bool { return own.Epoch == span.Epoch && own.Last >= span.Last }
		if len(s.Spans) > 0 && span.Epoch >= s.Spans[0].Epoch && !slices.ContainsFunc(s.Spans, covers) {
			return false
		}
	}
	return true
}

// isOnlyVoter reports whether the last record of a state cannot have been committed before this directory's log had it.
func (d *Disk) isOnlyVoter(s *replica.State) bool {
	cfg, err := zab.DecodeConfiguration(s.Config)
	if err != nil {
		return false
	}
	own := zab.Incarnation(d.dir.Identity().Incarnation)
	return !slices.ContainsFunc(cfg.Members, func(m zab.Member) bool { return m.Voter && m.Incarnation != own })
}

// endsAtStop reports whether the server has stopped cleanly, with the record that is the log's last.
func (d *Disk) endsAtStop() bool { return d.stopIsKnown && d.log.Last() == d.stoppedAt }

// stateOfLog returns the state that the log continues, in place of a doubtful snapshot that would replace the log: one from after a clean
// stop, or whose times do not fit. Such a snapshot has arrived just before the end of the run and was never acknowledged, or it is another
// copy's. Nothing tells which, but the log is right in both cases.
func (d *Disk) stateOfLog(newest *replica.State, all []snapshot.Info, found *Found) (*replica.State, error) {
	if newest.Zxid == 0 || !d.supersedesLog(newest.Zxid) {
		return newest, nil
	}
	if isDoubtful := d.endsAtStop() || !d.stopIsKnown && d.timesDisagree(newest); !isDoubtful {
		return newest, nil
	}
	if !d.log.Continues(d.dir.Meta().Config) { // the installation has begun
		return newest, nil
	}
	var unused []string
	for len(all) > 0 && d.supersedesLog(all[0].Zxid) {
		unused = append(unused, path.Join(d.dir.SnapDir(), all[0].Name))
		all = all[1:]
	}
	state, err := d.newestState(all, found)
	if base, _ := d.log.Base(); err != nil || base > state.Zxid { // the server has relied on the newest one
		return newest, err
	}
	d.newest = state.Zxid
	d.unused = unused
	return state, d.checkHistory(state, all)
}

// howToKeepLog returns a sentence with the command that sets aside all snapshots that contradict the log; "" if the rest is incomplete.
func (d *Disk) howToKeepLog(all []snapshot.Info) string {
	base, _ := d.log.Base()
	isComplete := base == 0
	var moves, paths []string
	for _, info := range all {
		s, err := readHeader(d.opt.FS, d.dir.SnapDir(), info.Name)
		if err != nil || s.Zxid < base {
			continue
		}
		if has, _ := d.log.Has(wal.Position{Zxid: s.Zxid, Chain: s.Chain}); has {
			isComplete = true
			continue
		}
		file := path.Join(d.dir.SnapDir(), info.Name)
		moves = append(moves, "mv %s %s")
		paths = append(paths, file, d.asideName(file))
	}
	mayBeCurrent := d.endsAtStop() || d.log.Last() > d.stoppedAt && d.log.Last().Epoch() >= d.dir.Meta().Accepted
	if !isComplete || d.hasLeftovers || !mayBeCurrent {
		return ""
	}
	return fmt.Sprintf(" Only if the log has all real writes, run '%s'.", remedy.Command(d.opt.Dir, strings.Join(moves, " && "), paths...))
}

// lastWriteOf describes the end of a snapshot, with the time of its newest znode.
func (d *Disk) lastWriteOf(s *replica.State) string {
	var ms int64
	for n := range d.treeOf(s).MirrorNodes {
		ms = max(ms, n.Mtime)
	}
	return describeWrite(s.Zxid, ms)
}

// asideName returns an unused name for a file, under which no server reads or removes it.
func (d *Disk) asideName(file string) string {
	for n := 1; ; n++ {
		name := path.Join(path.Dir(file), fmt.Sprintf("set-aside-%d-%s", n, path.Base(file)))
		if _, err := d.opt.FS.Stat(name); err != nil {
			return name
		}
	}
}
