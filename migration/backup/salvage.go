package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/formats"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// IsDamaged reports whether reading a directory has failed because of damage, so that Salvage may help.
func IsDamaged(err error) bool {
	return errors.Is(err, wal.ErrCorrupt) || errors.Is(err, snapshot.ErrCorrupt)
}

// Loss is what Salvage could not save.
type Loss struct {
	Damage []error
	// The transactions after Saved are lost, at least those up to Last. SavedAt and LastAt are their times; the latter may be zero.
	Saved, Last     zxid.Zxid
	SavedAt, LastAt time.Time
	// Open is set if there may have been more after Last.
	Open bool
}

// String describes the loss for operators.
func (l *Loss) String() string {
	var b strings.Builder
	for _, err := range l.Damage {
		fmt.Fprintf(&b, "damaged: %v\n", err)
	}
	fmt.Fprintf(&b, "saved: everything up to transaction %s of %s\nlost: ", l.Saved, FormatTime(l.SavedAt))
	switch {
	case l.Last == l.Saved && l.Open:
		return b.String() + "any transactions after it; the damage hides whether there were some"
	case l.Last == l.Saved:
		return b.String() + "nothing"
	case l.Last.Epoch() != l.Saved.Epoch():
		b.WriteString("all transactions")
	case l.Last == l.Saved+1:
		b.WriteString("1 transaction")
	default:
		fmt.Fprintf(&b, "%d transactions", uint64(l.Last-l.Saved))
	}
	fmt.Fprintf(&b, " after it, up to %s", l.Last)
	if !l.LastAt.IsZero() {
		b.WriteString(" of " + FormatTime(l.LastAt))
	}
	if l.Open {
		b.WriteString(", and any later ones that the damage hides")
	}
	return b.String()
}

// Salvage reads the newest state that a damaged data directory still has: the newest good snapshot, and the log after it up
// to the first gap. Later transactions may depend on the missing ones, so they are lost too. It changes no file.
func Salvage(dir string) (Loaded, *Loss, error) {
	loss := &Loss{}
	l, err := salvageSnapshot(dir, loss)
	if err != nil {
		return l, nil, err
	}
	damage, err := wal.Salvage(vfs.OS{}, filepath.Join(dir, logs), func(r record.Record) error { return l.salvage(r, loss) })
	if errors.Is(err, fs.ErrNotExist) {
		loss.Damage, loss.Open, err = append(loss.Damage, err), true, nil
	}
	if err != nil {
		return l, nil, err
	}
	loss.Saved, loss.SavedAt, loss.Last = l.Zxid, l.At, max(loss.Last, l.Zxid)
	for _, d := range damage {
		loss.Damage, loss.Last = append(loss.Damage, d), max(loss.Last, d.After)
	}
	if n := len(damage); n > 0 && damage[n-1].After == loss.Last { // no record was readable after it
		loss.Open = true
	}
	if l.Zxid == 0 {
		return l, nil, errors.Join(append(loss.Damage, fmt.Errorf("nothing in %s can be saved: it has neither a good snapshot nor the "+
			"beginning of the log; restore a backup", dir))...)
	}
	l.Highest = loss.Last
	return l, loss, nil
}

// salvageSnapshot returns the newest good snapshot, or the state before the first record.
func salvageSnapshot(dir string, loss *Loss) (Loaded, error) {
	folder := filepath.Join(dir, snapshots)
	list, err := snapshot.List(vfs.OS{}, folder)
	if err != nil {
		return Loaded{}, fmt.Errorf("%s is not the data directory of a server: %w", dir, err)
	}
	for _, info := range list {
		s, err := disk.ReadState(vfs.OS{}, folder, info.Name, tree.OneByOne)
		if err == nil {
			return Loaded{State: s, At: savedAt(dir, info, time.Time{})}, nil
		}
		if formats.IsUnknown(err) || vfs.Lacks(err) || errors.Is(err, fs.ErrPermission) {
			return Loaded{}, err
		}
		loss.Damage, loss.Last = append(loss.Damage, err), max(loss.Last, info.Zxid)
	}
	return Loaded{State: replica.NewState()}, nil
}

// salvage applies a record if it continues the state.
func (l *Loaded) salvage(r record.Record, loss *Loss) error {
	at, timed := orderedAt(r)
	if r.Zxid >= loss.Last {
		loss.Last, loss.LastAt = r.Zxid, at
	}
	if r.Zxid.Follows(l.Zxid) && record.NextChain(l.Chain, r.Zxid, r.Kind, r.Body()) == r.Chain {
		if err := disk.CheckFormat(r); err != nil {
			return err
		}
		l.Apply(r, nil)
	}
	if timed && r.Zxid == l.Zxid {
		l.At = at
	}
	return nil
}
