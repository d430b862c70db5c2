package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// This file tells the histories of one cluster apart, of which a rollback of its disks leaves two
// (design note "Backups are ordered by their last transaction").

// These flag files in a backup's snapshot directory describe its history. Pruning may have no right to
// read, so their names say everything.
const (
	hasFormat   = "has.%016x-%016x" // the history has the record with this zxid and epoch id
	lacksPrefix = "lacks."          // it does not continue the backup with this name
)

func hasFile(r lineage.Record) string { return fmt.Sprintf(hasFormat, uint64(r.Zxid), r.ID) }

func parseHasFile(name string) (r lineage.Record, ok bool) {
	if !strings.HasPrefix(name, "has.") { // scanning every name of a large folder would be slow
		return r, false
	}
	_, err := fmt.Sscanf(name, hasFormat, &r.Zxid, &r.ID)
	return r, err == nil && hasFile(r) == name
}

// relatives is what a backup's history has in common with others.
type relatives struct {
	has   []lineage.Record // some of its records, each with an id
	lacks []string         // the names of the backups that it does not continue
}

func (r *relatives) add(known lineage.Record) {
	known.Cluster = 0 // as when it is read from a name
	if known.ID != 0 && !slices.Contains(r.has, known) {
		r.has = append(r.has, known)
	}
}

func (r *relatives) files() (names []string) {
	for _, known := range r.has {
		names = append(names, hasFile(known))
	}
	for _, name := range r.lacks {
		names = append(names, lacksPrefix+name)
	}
	return names
}

// last returns the last record of a backup.
func (k *Kept) last() lineage.Record {
	for _, known := range k.has {
		if known.Zxid.Epoch() == k.end.Epoch() {
			return lineage.Record{Zxid: k.end, ID: known.ID}
		}
	}
	return lineage.Record{Zxid: k.end}
}

// isIn says whether a history contains the whole backup.
func (k *Kept) isIn(h lineage.History) lineage.Verdict {
	// The last epoch may have no id, so an earlier one can show more.
	if slices.ContainsFunc(k.has, func(known lineage.Record) bool { return h.Contains(known) == lineage.No }) {
		return lineage.No
	}
	return h.Contains(k.last())
}

// continues reports whether the names of the files prove that a backup's history contains another backup.
func (k *Kept) continues(other *Kept) bool {
	return slices.ContainsFunc(append(slices.Clip(k.has), k.last()), func(known lineage.Record) bool {
		return lineage.HistoryEndingAt(known).Contains(other.last()) == lineage.Yes
	})
}

// divergesFrom reports whether two backups of a cluster are known to have different histories.
func (k *Kept) divergesFrom(other *Kept) bool {
	if slices.Contains(k.lacks, other.name) || slices.Contains(other.lacks, k.name) {
		return true
	}
	// Earlier records prove nothing, because a restore of the other history may have followed them.
	return reuseAnEpoch([]lineage.Record{k.last()}, []lineage.Record{other.last()})
}

// reuseAnEpoch reports whether two lists of records have different ids for one epoch.
func reuseAnEpoch(a, b []lineage.Record) bool {
	return slices.ContainsFunc(a, func(x lineage.Record) bool {
		return slices.ContainsFunc(b, func(y lineage.Record) bool {
			return x.Zxid.Epoch() == y.Zxid.Epoch() && x.ID != y.ID && x.ID != 0 && y.ID != 0
		})
	})
}

// relateTo compares a state with the backups of its cluster, the newest first.
func (l *Loaded) relateTo(own []Kept) {
	log, znodes := l.History(), l.TreeHistory()
	verdicts := make([]lineage.Verdict, len(own))
	lackedBefore := map[string]bool{}
	for i, other := range own {
		verdicts[i] = other.isIn(log)
		switch {
		case other.isIn(znodes) == lineage.Yes: // it may have been restored
			verdicts[i] = lineage.Yes
		case l.Confirmed.IsZero() && other.end > l.Zxid && !reuseAnEpoch(other.has, log.Ends):
			verdicts[i] = lineage.Unknown // a data directory may merely lag
		}
		if verdicts[i] != lineage.No {
			for _, name := range other.lacks {
				lackedBefore[name] = true
			}
		}
	}
	l.relatives = relatives{}
	for i, other := range own {
		// Evidence fades, as when an epoch without an id grows past the backup. The verdict must not.
		if verdicts[i] == lineage.No || verdicts[i] == lineage.Unknown && lackedBefore[other.name] {
			l.lacks = append(l.lacks, other.name)
		}
	}
	// Link the backup to its predecessor, so that the last one of a history vouches for all others.
	if i := slices.Index(verdicts, lineage.Yes); i >= 0 {
		l.add(own[i].last())
	}
}

// epochTracker finds the flag files that an archive needs as it grows.
type epochTracker struct{ last lineage.Record }

// after returns the tracker after these records, and the files that describe them: one for the id of
// each new epoch, and one for the end of the epoch before.
func (t epochTracker) after(records []record.Record) (_ epochTracker, files []string) {
	for _, r := range records {
		if r.Zxid.Epoch() != t.last.Zxid.Epoch() && t.last.ID != 0 {
			files = append(files, hasFile(t.last))
			t.last.ID = 0
		}
		t.last.Zxid = r.Zxid
		if t.last.ID != 0 {
			continue
		}
		if t.last.ID = lineage.EpochIDAssignedBy(r); t.last.ID != 0 {
			files = append(files, hasFile(t.last))
		}
	}
	return t, files
}

// lastOfEachHistory returns the newest backup of each cluster, and of each history that a rollback has left.
func lastOfEachHistory(list []Kept) (last []Kept) {
	for _, backup := range list {
		if !slices.ContainsFunc(last, func(k Kept) bool { return k.cluster == backup.cluster && !k.divergesFrom(&backup) }) {
			last = append(last, backup)
		}
	}
	return last
}

// LastOfEachHistory returns the addresses of the backups that together have the newest data of a folder.
// It returns any other address as it is.
func LastOfEachHistory(ctx context.Context, address string, report func(string)) (addresses []string, err error) {
	if _, name := splitAddress(address); name != "" {
		return []string{address}, nil
	}
	folder, err := Open(address, report)
	if err != nil {
		return nil, err
	}
	defer folder.Close() //nolint:errcheck // only lists
	list, err := folder.List(ctx)
	if len(list) == 0 {
		return []string{address}, err
	}
	for _, backup := range lastOfEachHistory(list) {
		addresses = append(addresses, backup.Address)
	}
	return addresses, nil
}

// HistoriesError says that a folder has no newest state, because the cluster's disks were rolled back.
type HistoriesError struct {
	Last []Kept // the last backup of each history, the most recently made one first
	// Advice says how to leave only the history of Last[0] in the folder.
	Advice string
}

// Summary returns the first sentence of the error.
func (e *HistoriesError) Summary() string {
	return fmt.Sprintf("the folder has %d histories of one cluster, as after a rollback of its disks, and each may have writes that another lacks",
		len(e.Last))
}

func (e *HistoriesError) Error() string {
	var text strings.Builder
	text.WriteString(e.Summary() + "; name the last backup of one of them:\n")
	for _, backup := range e.Last {
		fmt.Fprintf(&text, "  %s    # %s\n", remedy.Quote(backup.Address), backup.DescribeEnd())
	}
	return text.String() + e.Advice
}

// DescribeEnd says where a backup ends.
func (k *Kept) DescribeEnd() string {
	return fmt.Sprintf("up to %s, as of %s", k.end, FormatTime(latest(k.Made, k.Current)))
}

// checkNotRolledBack returns a *HistoriesError if the cluster of the first backup has several histories.
func (f *Folder) checkNotRolledBack(list []Kept) error {
	if len(list) == 0 {
		return nil
	}
	own := ofCluster(list, list[0].cluster)
	last := lastOfEachHistory(own)
	if len(last) < 2 {
		return nil
	}
	slices.SortStableFunc(last, func(a, b Kept) int { return b.Made.Compare(a.Made) })
	others := slices.DeleteFunc(own, func(k Kept) bool { return !last[0].divergesFrom(&k) })
	return &HistoriesError{Last: last, Advice: f.adviseMoving(others)}
}

// DescribeRollback returns a warning if Admit has found backups in list that the state does not continue, or else "".
func (f *Folder) DescribeRollback(state *Loaded, list []Kept) string {
	lacked := slices.DeleteFunc(slices.Clone(list), func(k Kept) bool { return !slices.Contains(state.lacks, k.name) })
	if len(lacked) == 0 {
		return ""
	}
	return fmt.Sprintf("the cluster lacks transactions of %s, as after a rollback of its disks. Backups go on, and --keep leaves that one. "+
		"To get its writes back, see %s\n%s", lacked[0].Address, remedy.Procedure, f.adviseMoving(lacked))
}

// rolledBackDir is the subfolder for the backups of other histories. A place beside the folder may not be
// on the same volume, or on any.
const rolledBackDir = "rolled-back"

func (f *Folder) adviseMoving(backups []Kept) string {
	target := strings.TrimRight(f.address, "/") + "/" + rolledBackDir
	text := "A restore needs the name of a backup until you move the old history away:"
	if f.bucket != nil {
		for _, k := range backups {
			text += fmt.Sprintf("\n  aws s3 mv --recursive %s %s", remedy.Quote(k.Address), remedy.Quote(target+"/"+k.name))
		}
		return text
	}
	text += fmt.Sprintf("\n  mkdir -p %s && mv", remedy.Quote(target))
	for _, k := range backups {
		text += " " + remedy.Quote(k.Address)
	}
	return text + " " + remedy.Quote(target)
}
