package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// These directories are in a data directory, and in a backup.
const (
	snapshotDir = "snap"
	logDir      = "log"
)

// IsState reports whether a directory on this machine is a backup or the data directory of a server.
func IsState(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, snapshotDir))
	if err == nil && info.IsDir() {
		return true
	}
	return datadir.IsUsed(vfs.OS{}, dir)
}

// save writes a state into dir, durably, and reads it back.
func save(dir string, loaded Loaded) (snapshot.Info, error) {
	folder, fsys := filepath.Join(dir, snapshotDir), vfs.OS{}
	if err := fsys.MkdirAll(folder); err != nil {
		return snapshot.Info{}, err
	}
	info, err := disk.WriteStateSnapshot(fsys, folder, loaded.State)
	if err != nil {
		return info, err
	}
	if err := vfs.WriteFile(fsys, filepath.Join(folder, timeName(info.Zxid)), []byte(FormatTime(loaded.At)+"\n")); err != nil {
		return info, err
	}
	if err := vfs.WriteFile(fsys, filepath.Join(folder, loaded.firstProof().String()), markerContent); err != nil {
		return info, err
	}
	return info, fsys.SyncDir(dir)
}

// Loaded is a cluster's complete state in memory, as read from a backup or a data directory, together with the time of
// that state.
type Loaded struct {
	*replica.State
	// At is when the leader ordered the last transaction or, if there is no log, when the snapshot was written.
	At time.Time
	// Confirmed is a time at which a quorum confirmed that the state is current; see Proof. The code that makes a
	// backup sets it.
	Confirmed time.Time
	// Highest is the highest zxid of all backups in the folder from which Read took the state, or 0.
	Highest zxid.Zxid
	// Missing is set if Read has found that later transactions were archived, and that their files are lost.
	Missing error
	// LastChange is zero unless it comes after the snapshot from which the state was read.
	LastChange disk.PersistentChange
	// Chosen is the backup that Read has taken as the newest of a folder, and Others is the number of the rest.
	Chosen string
	Others int
	// dir is the directory from which the state was read.
	dir string
	// unrelated is set if the state does not continue the folder's backups; see Folder.Admit.
	unrelated bool
	// harmlessDamage is damage to files that the state does not need.
	harmlessDamage error
	// doubtful names a file that was not used, because another server may have left it; see disk.Content.Doubtful.
	doubtful string
	// reachedLogEnd is set if the log has no transaction after the time that was asked for.
	reachedLogEnd bool
	// lastComplete is the latest earlier state in which no import or restore was replacing the tree; zero if unknown.
	lastComplete dated
	// isFollowing is set if this is the newest state of an open archive, or of a running server's directory.
	isFollowing bool
	// relatives is set by Folder.Admit.
	relatives

	// chosenFrom has the backups of the folder, the newest first, unless the user has named one of them.
	chosenFrom []Kept
}

// Load reads the newest state in dir or, if the given time is not zero, the state as of that time. The newest state of
// a data directory has everything that the server would recover if it became the leader. That includes writes that were
// still in flight.
func Load(dir string, until time.Time) (Loaded, error) { return loadAt(dir, moment{time: until}) }

func loadAt(dir string, until moment) (Loaded, error) {
	if until.isNewest() && datadir.IsUsed(vfs.OS{}, dir) {
		return loadDirectory(dir, false)
	}
	l, times, err := source{dir: dir}.load(until)
	switch {
	case err != nil || until.isNewest():
		return l, err
	case until.zxid != 0 && l.Zxid != until.zxid:
		return l, fmt.Errorf("%s has no transaction %s; the last one before it is %s", dir, until.zxid, l.Zxid)
	case until.zxid != 0:
		return l, nil
	case l.reachedLogEnd && !times.coversTime(until.time):
		return l, &OutsideError{dir, until.time, times.first, times.last}
	}
	c := cut{until: until.time, end: l.Zxid}
	c.scan(source{dir: dir})
	return l, c.check(time.Now())
}

// LoadCommitted reads the newest state in a data directory that the server knows to be committed.
func LoadCommitted(dir string) (Loaded, error) {
	if datadir.IsUsed(vfs.OS{}, dir) {
		return loadDirectory(dir, true)
	}
	l, _, err := source{dir: dir, committed: true}.load(moment{})
	return l, err
}

// commitMarkTimeout limits the wait until the log marks the last transactions as committed.
const commitMarkTimeout = 30 * time.Second

// LoadRunning reads the state of a running server from its files. It waits until the log marks every transaction up to
// the given zxid as committed, so that the state includes all of them.
func LoadRunning(ctx context.Context, data string, applied zxid.Zxid) (Loaded, error) {
	ctx, cancel := context.WithTimeout(ctx, commitMarkTimeout)
	defer cancel()
	state, err := LoadCommitted(data)
	for err != nil || state.Zxid < applied {
		if !wait.For(50*time.Millisecond, ctx.Done()) {
			return state, errors.Join(fmt.Errorf("the log does not mark everything up to %s as committed yet; try again", applied), err)
		}
		// Errors are retried too, because the server may have deleted a file while it was being read.
		state, err = LoadCommitted(data)
	}
	return state, nil
}

// loadDirectory reads the newest state of a server's data directory.
func loadDirectory(dir string, onlyCommitted bool) (Loaded, error) {
	if err := dirowner.CheckLog(dir); err != nil {
		return Loaded{}, err
	}
	c, err := disk.Read(vfs.OS{}, dir, onlyCommitted)
	if err != nil {
		return Loaded{}, fmt.Errorf("%s: %w", dir, err)
	}
	if c.Zxid == 0 {
		return Loaded{}, errNoState(dir)
	}
	return loaded(dir, c), nil
}

func loaded(dir string, c disk.Content) Loaded {
	l := Loaded{State: c.State, At: time.UnixMilli(c.TimeMs), LastChange: c.LastChange, dir: dir, harmlessDamage: c.Spared, doubtful: c.Doubtful}
	if c.TimeMs != 0 {
		return l
	}
	l.At = time.Time{}
	list, _ := snapshot.List(vfs.OS{}, filepath.Join(dir, snapshotDir)) // a new server has no snapshot, and no time either
	if i := slices.IndexFunc(list, func(info snapshot.Info) bool { return info.Zxid <= c.Zxid }); i >= 0 {
		l.At = savedAt(dir, list[i], time.Time{})
	}
	return l
}

func errNoState(dir string) error {
	return fmt.Errorf("%s holds no state of a cluster: %w", dir, fs.ErrNotExist)
}

// ErrIncomplete refuses the state of a cluster whose tree was being replaced.
var ErrIncomplete = errors.New("the tree is incomplete, because an import, a restore or a copy was replacing it")

// Complete returns ErrIncomplete if the state is useless as a backup, because its tree was being replaced. The error
// names the last complete state, if the source still has it.
func (l *Loaded) Complete() error {
	if !l.isBeingReplaced() || l.Tree.Mirror().TakeBack() != nil {
		return nil
	}
	err := fmt.Errorf("as of %s, %w", FormatTime(l.At), ErrIncomplete)
	if l.lastComplete.zxid == 0 {
		return err
	}
	return fmt.Errorf("%w; to undo a mistake, name a time before it with --at; for the last complete state, of %s, restore with --at %s",
		err, FormatTime(l.lastComplete.at), l.lastComplete.zxid)
}

func (l *Loaded) isBeingReplaced() bool {
	last, copies := l.Tree.Mirror().Original()
	return copies && last == 0
}

// lastCompleteIn returns the last complete state of a data directory before z, or zero. It may have to start from an
// older snapshot, because a server, unlike a backup, also takes snapshots of an incomplete tree.
func lastCompleteIn(dir string, z zxid.Zxid) dated {
	ends := []zxid.Zxid{z}
	snapshots, _ := snapshot.List(vfs.OS{}, filepath.Join(dir, snapshotDir)) // the method load reports the same failure
	for _, info := range snapshots {
		if info.Zxid > 1 && info.Zxid <= z {
			ends = append(ends, info.Zxid-1)
		}
	}
	for _, end := range ends {
		state, _, err := source{dir: dir}.load(moment{zxid: end})
		switch {
		case err != nil:
			return dated{}
		case !state.isBeingReplaced():
			return dated{state.Zxid, state.At}
		case state.lastComplete.zxid != 0:
			return state.lastComplete
		}
	}
	return dated{}
}

// load is like Load, but it also accepts a time after the last transaction.
func (s source) load(until moment) (result Loaded, times timeline, err error) {
	dir := s.dir
	if err := dirowner.CheckLog(dir); err != nil {
		return result, times, err
	}
	folder := filepath.Join(dir, snapshotDir)
	list, err := snapshot.List(vfs.OS{}, folder)
	if err != nil {
		return result, times, fmt.Errorf("%s is neither a backup nor the data directory of a server: %w", dir, err)
	}
	times, err = readTimes(s, list)
	if err != nil && !until.precedes(times.intactZxid+1, times.intactUntil) {
		if !times.intactUntil.IsZero() {
			err = fmt.Errorf("%w; there is a state as of any time before %s", err, FormatTime(times.intactUntil))
		}
		return result, times, fmt.Errorf("%s: %w", dir, err)
	}
	if !until.time.IsZero() && until.time.Before(times.first) {
		return result, times, &OutsideError{dir, until.time, times.first, times.last}
	}
	var damage []error
	for i, info := range list {
		if until.precedes(info.Zxid, times.snapshots[i]) {
			continue
		}
		state, err := disk.ReadSnapshotState(vfs.OS{}, folder, info.Name, tree.OneByOne)
		if formats.IsUnknown(err) {
			return result, times, err
		}
		if err != nil {
			damage = append(damage, err)
			continue
		}
		result = Loaded{State: state, At: times.snapshots[i], dir: dir}
		return result, times, result.replay(s, until)
	}
	if len(damage) > 0 {
		return result, times, fmt.Errorf("no snapshot in %s is readable: %w", folder, errors.Join(damage...))
	}
	if until.zxid != 0 && len(list) > 0 && (times.base != 0 || times.intactZxid == 0) {
		return result, times, fmt.Errorf("%s does not go back to %s; its earliest state is %s", dir, until.zxid, list[len(list)-1].Zxid)
	}
	// A new server has no snapshot yet, and has all of its history in its log.
	result = Loaded{State: replica.NewState(), dir: dir}
	if err = result.replay(s, until); err == nil && result.Zxid == 0 {
		err = errNoState(dir)
	}
	return result, times, err
}

// errOtherHistory says that a log does not continue the state to which it is applied.
var errOtherHistory = errors.New("the log has another history than the snapshot")

// replay applies the log's transactions that follow the state, up to the given moment.
func (l *Loaded) replay(from source, until moment) error {
	if until.zxid != 0 && l.Zxid == until.zxid {
		return nil
	}
	errReachedTime := errors.New("enough")
	base, err := from.eachRecord(func(r record.Record) error {
		if r.Zxid <= l.Zxid {
			return nil
		}
		if err := checkContinues(l.State, r); err != nil {
			return err
		}
		at, isDated := orderedAt(r)
		if until.precedes(r.Zxid, at) {
			return errReachedTime
		}
		if !l.isBeingReplaced() {
			l.lastComplete = dated{l.Zxid, l.At}
		}
		if isDated {
			l.At = at
		}
		if err := disk.CheckRecordFormatSupported(r); err != nil {
			return err
		}
		l.LastChange.ApplyAndTrack(l.State, r)
		if err := l.Err(); err != nil {
			return err
		}
		if r.Zxid == until.zxid { // stop at once, because the next record may be damaged
			return errReachedTime
		}
		return nil
	})
	l.reachedLogEnd = !errors.Is(err, errReachedTime)
	if !l.reachedLogEnd {
		return nil
	}
	// Detect a gap between the state and the beginning of the log. The callback above cannot notice that gap if the log
	// has no records.
	if err == nil && base > l.Zxid {
		return errMissingTransactions(l.Zxid, base+1)
	}
	return err
}

// orderedAt returns when the leader ordered a transaction.
func orderedAt(r record.Record) (time.Time, bool) {
	var txn tree.Transaction
	if r.Kind != record.Transaction || tree.DecodeTransaction(r.Body(), &txn) != nil {
		return time.Time{}, false
	}
	return time.UnixMilli(txn.TimeMs), true
}
