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

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ErrGap says that a folder lacks transactions before the time that was asked for.
var ErrGap = errors.New("no transactions were archived")

// Read returns the newest state at an address or, if until is not zero, the state as of that time. The address is
// that of a folder, of one of its backups, or of a server's data directory. If a store fails, report is called as in Open.
func Read(ctx context.Context, address string, until time.Time, report func(string)) (state Loaded, err error) {
	parent, name := path.Split(strings.TrimRight(address, "/"))
	if !IsName(name) {
		parent, name = address, ""
	}
	folder, err := Open(cmp.Or(parent, "."), report)
	if err != nil {
		return state, err
	}
	defer func() { err = errors.Join(err, folder.Close()) }()
	list, err := folder.List(ctx) // before a backup is read, so that it has what the list says
	switch {
	case name != "": // even if the list has failed: a user may be allowed to read only one backup
		dir, err := folder.fetch(ctx, name)
		if err != nil {
			return state, err
		}
		if state, err = Load(dir, until); err != nil {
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
	case folder.bucket != nil:
		return state, fmt.Errorf("%s holds no backup: %w", address, fs.ErrNotExist)
	default:
		state, err = Load(address, until)
		if state.harmlessDamage != nil {
			report(fmt.Sprintf("warning: %s has damaged files, but does not need them (lost: nothing): %v", address, state.harmlessDamage))
		}
		return state, err
	}
	if highest := highestOf(list); until.IsZero() && state.Zxid < highest {
		state.Missing = fmt.Errorf("%s ends at %s of %s, but transactions up to %s were archived: their files are missing",
			address, state.Zxid, FormatTime(state.At), highest)
	}
	return state, nil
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
	return dir, f.bucket.fetch(ctx, name, f.dir)
}

// read is Read for a folder with these backups, the newest first.
func (f *Folder) read(ctx context.Context, list []Kept, until time.Time) (state Loaded, err error) {
	isLater := func(k Kept) bool { return !until.IsZero() && k.Made.After(until) }
	if err := checkOneHistory(slices.DeleteFunc(slices.Clone(list), isLater), time.Now()); err != nil {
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
	state, times, err := source{dir: dir}.load(until)
	if err != nil {
		return state, err
	}
	// What was ordered shortly before the next backup may be only in that one's log.
	for i := from - 1; i >= 0 && state.reachedLogEnd && !times.coversTime(until); i-- {
		if dir, err = f.fetch(ctx, list[i].name); err != nil {
			return state, err
		}
		gap := state.Zxid < list[i].Zxid
		if !gap {
			err = state.replay(source{dir: dir}, until)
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
	return state, nil
}

// outOfRangeError returns the error for a time as of which these backups have no state.
func (f *Folder) outOfRangeError(ctx context.Context, list []Kept, until time.Time) error {
	dir, err := f.fetch(ctx, list[0].name)
	if err != nil {
		return err
	}
	_, newest, err := source{dir: dir}.load(time.Time{})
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
