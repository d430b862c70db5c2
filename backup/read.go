package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ErrGap says that a folder lacks transactions before the time that was asked for.
var ErrGap = errors.New("no transactions were archived")

// Read returns the newest state at an address or, if the given time is not zero, the state as of that time. The address
// is that of a folder, of one of its backups, or of a server's data directory. If a store fails, the callback is called
// as described at Open.
func Read(ctx context.Context, address string, until time.Time, report func(string)) (state Loaded, err error) {
	return read(ctx, address, moment{time: until}, report, nil)
}

// Visit is Read for the newest state, which it passes to fn together with the directory that has it. For a store, that is
// a temporary copy, which exists only during the call.
func Visit(ctx context.Context, address string, report func(string), fn func(state *Loaded, dir string)) error {
	_, err := read(ctx, address, moment{}, report, fn)
	return err
}

// ReadUpTo is Read for the state whose last transaction is z. It depends on no clock.
func ReadUpTo(ctx context.Context, address string, z zxid.Zxid, report func(string)) (Loaded, error) {
	return read(ctx, address, moment{zxid: z}, report, nil)
}

// read calls visit, unless that is nil, before it closes the folder.
func read(ctx context.Context, address string, until moment, report func(string), visit func(*Loaded, string)) (state Loaded, err error) {
	parent, name := splitAddress(address)
	folder, err := Open(cmp.Or(parent, "."), report)
	if err != nil {
		return state, err
	}
	defer func() {
		if err == nil && visit != nil {
			visit(&state, state.dir)
		}
		err = errors.Join(err, folder.Close())
	}()
	listedAt := time.Now()
	list, err := folder.List(ctx) // list first, so the backup read later has at least what the list says
	switch {
	// Read a named backup even if the listing has failed, because the user may be allowed to read only that backup.
	case name != "":
		dir, err := folder.fetch(ctx, name)
		if err != nil {
			return state, err
		}
		if state, err = loadAt(dir, until); err != nil {
			return state, err
		}
		state.Highest = highestOf(list)
		list = slices.DeleteFunc(list, func(k Kept) bool { return k.name != name })
	case err != nil:
		return state, err
	case len(list) > 0:
		if state, err = folder.read(ctx, list, until); err != nil {
			return state, err
		}
		state.Highest = highestOf(list)
		state.chosenFrom = list
		if until.isNewest() {
			state.Chosen, state.Others = list[0].Address, len(list)-1
		}
	case folder.bucket != nil:
		return state, fmt.Errorf("%s holds no backup: %w", address, fs.ErrNotExist)
	default:
		state, err = loadAt(address, until)
		state.isFollowing = err == nil && until.isNewest() && hasRunningServer(address)
		if err == nil && state.Complete() != nil && state.lastComplete.zxid == 0 {
			state.lastComplete = lastCompleteIn(address, state.Zxid)
		}
		state.reportDoubts(address, report)
		return state, err
	}
	state.isFollowing = until.isNewest() && hasOpenArchive(list, state.firstProof().cluster, listedAt)
	if highest := highestOf(list); until.isNewest() && state.Zxid < highest {
		state.Missing = fmt.Errorf("%s ends at %s of %s, but transactions up to %s were archived: their files are missing",
			address, state.Zxid, FormatTime(state.At), highest)
	}
	return state, nil
}

// splitAddress returns the folder of an address, and the name of the backup if the address has one.
func splitAddress(address string) (folder, name string) {
	folder, name = path.Split(strings.TrimRight(filepath.ToSlash(address), "/"))
	if !IsName(name) {
		return address, ""
	}
	return folder, name
}

// reportDoubts warns of what is wrong with the readable data directory at this address.
func (l *Loaded) reportDoubts(address string, report func(string)) {
	lost := "nothing"
	if d, err := datadir.Inspect(vfs.OS{}, address); err == nil && d.RefusalReason() != "" {
		report(fmt.Sprintf("warning: %s is known to be an older copy, so another server may have later writes: %s", address, d.RefusalReason()))
		lost = "unknown"
	}
	if l.harmlessDamage != nil {
		report(fmt.Sprintf("warning: %s has damaged files, but does not need them (lost: %s): %v", address, lost, l.harmlessDamage))
	}
	if l.doubtful != "" {
		report("warning: " + l.doubtful + " is not used, because another server may have left it; keep it, as it may have later writes")
	}
}

// highestOf returns the highest zxid that these backups are known to have reached, or 0.
func highestOf(list []Kept) (z zxid.Zxid) {
	for _, k := range list {
		z = max(z, k.end, k.provenZxid)
	}
	return z
}

// fetch returns the local directory of a backup, and copies it from the store if there is one.
func (f *Folder) fetch(ctx context.Context, name string) (string, error) {
	dir := filepath.Join(f.dir, name)
	if f.bucket == nil {
		return dir, nil
	}
	return dir, f.explainFullTemporary(f.bucket.fetch(ctx, name, f.dir))
}

// read is Read for a folder with these backups, the newest first.
func (f *Folder) read(ctx context.Context, list []Kept, until moment) (Loaded, error) {
	if until.zxid != 0 {
		return f.readUpTo(ctx, list, until.zxid)
	}
	return f.readAsOf(ctx, list, until.time)
}

func (f *Folder) readUpTo(ctx context.Context, list []Kept, z zxid.Zxid) (Loaded, error) {
	having := slices.DeleteFunc(slices.Clone(list), func(k Kept) bool { return z < k.Zxid || z > k.end })
	if len(having) == 0 {
		return Loaded{}, fmt.Errorf("no backup in %s has the state after %s; 'zabkeeper backup list' shows where each begins", f.address, z)
	}
	if i := slices.IndexFunc(having, func(k Kept) bool { return k.cluster != having[0].cluster }); i >= 0 {
		return Loaded{}, fmt.Errorf("%w with a transaction %s; name %s or %s", ErrSeveralClusters, z, having[0].Address, having[i].Address)
	}
	if err := f.checkNotRolledBack(having); err != nil {
		return Loaded{}, err
	}
	dir, err := f.fetch(ctx, having[0].name)
	if err != nil {
		return Loaded{}, err
	}
	return loadAt(dir, moment{zxid: z})
}

func (f *Folder) readAsOf(ctx context.Context, list []Kept, until time.Time) (state Loaded, err error) {
	// The time in a backup's name is rounded up to a whole second. So a backup whose name is after the requested time
	// still fits if it is current as of exactly that time.
	isLater := func(k Kept) bool { return !until.IsZero() && k.Made.After(until) && !k.Current.Equal(until) }
	earlier := slices.DeleteFunc(slices.Clone(list), isLater)
	if err := cmp.Or(checkOneCluster(earlier, time.Now()), f.checkNotRolledBack(earlier)); err != nil {
		return state, err
	}
	from := slices.IndexFunc(list, func(k Kept) bool { return !isLater(k) })
	if from < 0 {
		return state, f.outOfRangeError(ctx, list, until)
	}
	dir, err := f.fetch(ctx, list[from].name)
	if err != nil {
		return state, err
	}
	state, times, err := source{dir: dir}.load(moment{time: until})
	if err != nil || until.IsZero() {
		return state, err
	}
	used := []string{dir}
	// Transactions from shortly before the next backup began may be only in that next backup's log.
	for i := from - 1; i >= 0 && state.reachedLogEnd && !times.coversTime(until); i-- {
		if dir, err = f.fetch(ctx, list[i].name); err != nil {
			return state, err
		}
		used = append(used, dir)
		gap := state.Zxid < list[i].Zxid
		if !gap {
			err = state.replay(source{dir: dir}, moment{time: until})
			gap = errors.Is(err, errOtherHistory) // the folder also has backups of another cluster
		}
		if gap {
			return state, fmt.Errorf("%w between %s and %s: restore one of these backups, %s or %s", ErrGap,
				FormatTime(state.At), FormatTime(list[i].Made), list[i+1].Address, list[i].Address)
		}
		if err != nil {
			return state, err
		}
		times.last = latest(state.At, provenUntil(dir, state.Zxid))
	}
	if state.reachedLogEnd && !times.coversTime(until) {
		return state, f.outOfRangeError(ctx, list, until)
	}
	c := cut{until: until, end: state.Zxid}
	for _, dir := range used {
		c.scan(source{dir: dir})
	}
	f.scanLater(ctx, &c, ofCluster(list[:from+1-len(used)], list[from].cluster))
	return state, c.check(time.Now())
}

// scanLater scans backups that begin after a cut, to find out whether a clock was ahead and has been set back. Fetching
// all of them would take too long. So it scans only the next backup, and any other whose name is earlier than the first
// omitted transaction.
func (f *Folder) scanLater(ctx context.Context, c *cut, later []Kept) {
	for i, backup := range slices.Backward(later) {
		if c.firstOmitted.zxid == 0 || c.lastOmittedInTime != 0 {
			return
		}
		if i < len(later)-1 && !backup.Made.Before(c.firstOmitted.at) {
			continue
		}
		// Ignore a backup that cannot be fetched, because the state itself does not need it.
		if dir, err := f.fetch(ctx, backup.name); err == nil {
			c.scan(source{dir: dir})
		}
	}
}

// outOfRangeError returns the error for a time as of which these backups have no state.
func (f *Folder) outOfRangeError(ctx context.Context, list []Kept, until time.Time) error {
	dir, err := f.fetch(ctx, list[0].name)
	if err != nil {
		return err
	}
	_, newest, err := source{dir: dir}.load(moment{})
	if err != nil {
		return err
	}
	first := slices.MinFunc(list, func(a, b Kept) int { return a.Made.Compare(b.Made) }).Made
	return &OutsideError{f.address, until, first, latest(newest.last, first)}
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
