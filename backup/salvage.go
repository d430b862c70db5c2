package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// IsDamaged reports whether reading a directory has failed because of damage, so that Salvage may help.
func IsDamaged(err error) bool {
	_, isDamage := errors.AsType[*disk.DamageError](err)
	return isDamage || errors.Is(err, wal.ErrCorrupt) || errors.Is(err, snapshot.ErrCorrupt)
}

// Loss is what Salvage could not save.
type Loss struct {
	Damage []error
	// The transactions after Saved are lost, at least those up to Last. SavedAt and LastAt are the times of these two
	// transactions; LastAt may be zero.
	Saved, Last     zxid.Zxid
	SavedAt, LastAt time.Time
	// Open is set if more transactions after Last may have been lost.
	Open bool

	found disk.Loss // it also knows of doubts that the fields above cannot express
}

// String describes the loss for operators.
func (l *Loss) String() string {
	var b strings.Builder
	for _, err := range l.Damage {
		fmt.Fprintf(&b, "damaged: %v\n", err)
	}
	fmt.Fprintf(&b, "saved: everything up to transaction %s of %s\nlost: %s", l.Saved, FormatTime(l.SavedAt), l.lost())
	return b.String()
}

// IsNone reports whether every transaction was saved, beyond doubt.
func (l *Loss) IsNone() bool { return l.onDisk().NothingLost() }

func (l *Loss) lost() string {
	if l.LastAt.IsZero() {
		return l.onDisk().Describe("")
	}
	return l.onDisk().Describe(FormatTime(l.LastAt))
}

func (l *Loss) onDisk() *disk.Loss {
	found := l.found
	found.Saved, found.Last, found.Open = l.Saved, l.Last, l.Open
	return &found
}

// Salvage reads the newest state that a damaged data directory still has; see disk.Salvage. It changes no file.
func Salvage(dir string) (Loaded, *Loss, error) {
	if !IsState(dir) {
		return Loaded{}, nil, fmt.Errorf("%s is not the data directory of a server", dir)
	}
	if err := dirowner.CheckLog(dir); err != nil {
		return Loaded{}, nil, err
	}
	c, found, err := disk.Salvage(vfs.OS{}, dir)
	if err != nil {
		return Loaded{}, nil, err
	}
	if c.Zxid == 0 {
		return Loaded{}, nil, errors.Join(append(found.Damage, fmt.Errorf("nothing in %s can be saved: it has neither a good snapshot nor the "+
			"beginning of the log; %s", dir, remedy.ReplaceData(dir)))...)
	}
	l := loaded(dir, c)
	l.Highest = found.Last
	loss := &Loss{Damage: found.Damage, Saved: found.Saved, Last: found.Last, SavedAt: l.At, Open: found.Open, found: *found}
	if found.LastMs != 0 {
		loss.LastAt = time.UnixMilli(found.LastMs)
	}
	return l, loss, nil
}

// ReadBest is Read for people who need the data. It only warns if the end of an archive is missing, because the rest
// is still the best state available, or if a data directory has lost only files that the tree does not need.
func ReadBest(ctx context.Context, address string, until time.Time, report func(string)) (Loaded, error) {
	state, err := Read(ctx, address, until, report)
	if err != nil && until.IsZero() {
		return salvageIfComplete(address, err, report)
	}
	if state.Missing != nil {
		report("warning: " + state.Missing.Error())
	}
	return state, err
}

// salvageIfComplete returns the state of a data directory that could not be read normally, provided that the directory
// has only lost the server's identity or its promised epochs. The tree does not need those. In all other cases it
// returns the original error, which is the argument 'failure'.
func salvageIfComplete(dir string, failure error, report func(string)) (Loaded, error) {
	if !errors.Is(failure, datadir.ErrIdentityLost) && !errors.Is(failure, datadir.ErrMetaLost) {
		return Loaded{}, failure
	}
	state, loss, err := Salvage(dir)
	if err != nil || loss.Open || loss.Last != loss.Saved {
		return Loaded{}, failure
	}
	report(fmt.Sprintf("warning: no server can start with %s, which has lost its identity or its promises; its data is readable (lost: %s)",
		dir, loss.lost()))
	return state, nil
}
