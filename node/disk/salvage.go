package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Loss describes which transactions a damaged directory has lost.
type Loss struct {
	Damage []error
	// The transactions after Saved are lost, at least those up to Last.
	Saved, Last zxid.Zxid
	LastMs      int64 // when Last was ordered; 0 if that is not known
	// Open is set if the range is open-ended: there may have been more transactions after Last.
	Open bool

	// doubt says why later transactions may have existed, although the directory has no trace of them; "" if nothing
	// suggests that.
	doubt string
}

const (
	endIsUnreadable = "the end of the log is unreadable"
	isOlderCopy     = "this directory is known to be an older copy"
)

// Describe says which transactions after Saved are lost. lastAt is the time of Last, or "".
func (l *Loss) Describe(lastAt string) string {
	var text string
	switch {
	case l.Last == l.Saved && l.Open:
		return "unknown; the damage hides any transactions after it"
	case l.Last == l.Saved && l.doubt != "":
		return "unknown, because " + l.doubt
	case l.Last == l.Saved:
		return "nothing"
	case l.Last.Epoch() != l.Saved.Epoch():
		text = "all transactions"
	case l.Last == l.Saved+1:
		text = "1 transaction"
	default:
		text = fmt.Sprintf("%d transactions", uint64(l.Last-l.Saved))
	}
	text += fmt.Sprintf(" after it, up to %s", l.Last)
	if lastAt != "" {
		text += " of " + lastAt
	}
	if l.Open {
		text += ", and any later ones that the damage hides"
	} else if l.doubt != "" {
		text += ", and perhaps later ones, because " + l.doubt
	}
	return text
}

// NothingLost reports whether every transaction was saved, beyond doubt.
func (l *Loss) NothingLost() bool { return l.Last == l.Saved && !l.Open && l.doubt == "" }

// DamageError says why a server cannot start with its directory, and what Salvage would lose.
type DamageError struct {
	Err  error
	Loss *Loss
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("the data directory is damaged (readable up to transaction %s; lost: %s): %v", e.Loss.Saved, e.Loss.Describe(""), e.Err)
}

func (e *DamageError) Unwrap() error { return e.Err }

// errNoSnapshot says that the log needs a snapshot, but all snapshots are damaged.
var errNoSnapshot = errors.New("no snapshot is readable")

// isDamage reports whether an error of load or of the directory means that files are damaged or missing.
func isDamage(err error) bool {
	if vfs.IsOutOfResources(err) || errors.Is(err, fs.ErrPermission) {
		return false
	}
	for _, kind := range []error{wal.ErrCorrupt, wal.ErrMissing, errNoSnapshot, datadir.ErrIdentityLost, datadir.ErrMetaLost} {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// wrapAsDamageError wraps an error in a DamageError, which also says which transactions are lost.
func wrapAsDamageError(fsys vfs.FS, dir string, damage error) error {
	_, loss, err := salvage(fsys, dir, damage)
	if err != nil {
		return damage // the original error is more useful than the reason why the loss is unknown
	}
	return &DamageError{damage, loss}
}

// Salvage reads the newest state that a damaged directory still has: the newest good snapshot, and the log after it up
// to the first gap. Later transactions may depend on the missing ones, so they are lost too. Salvage changes no file.
// The directory may also be a backup.
func Salvage(fsys vfs.FS, dir string) (Content, *Loss, error) {
	if !datadir.IsUsed(fsys, dir) {
		return salvage(fsys, dir, nil)
	}
	c, err := readContentWithRetry(fsys, dir, false)
	if isDamage(err) || errors.Is(err, ErrTwoHistories) {
		return salvage(fsys, dir, err)
	}
	if err != nil {
		return c, nil, err
	}
	loss := &Loss{Saved: c.Zxid, Last: c.Zxid}
	if c.Spared != nil {
		loss.Damage = append(loss.Damage, c.Spared)
	}
	if d, err := datadir.Inspect(fsys, dir); err == nil && d.RefusalReason() != "" {
		loss.doubt = isOlderCopy
	}
	return c, loss, nil
}

// salvage reads what it can, skipping damaged parts. The argument 'cause' is the reason why a server does not start, or
// nil.
func salvage(fsys vfs.FS, dir string, cause error) (Content, *Loss, error) {
	loss := &Loss{}
	state, err := salvageSnapshot(fsys, path.Join(dir, "snap"), loss)
	if err != nil {
		return Content{}, nil, err
	}
	c := Content{State: state}
	logEnd, err := c.salvageLog(fsys, path.Join(dir, "log"), loss)
	if err != nil {
		return Content{}, nil, err
	}
	if corrupt, ok := errors.AsType[*wal.CorruptError](cause); ok {
		// wal.Salvage does not notice all damage at the end of the log. For example, it sees no frame in a run of
		// zeros.
		loss.noteDamageAfter(corrupt.After, logEnd)
	}
	if cause != nil && len(loss.Damage) == 0 {
		loss.Damage = append(loss.Damage, cause)
	}
	if d, err := datadir.Inspect(fsys, dir); err == nil {
		if last, known := d.LastCleanStop(); known {
			loss.noteRecordSeen(last, 0)
			loss.Open = false
			loss.doubt = ""
		}
		if d.RefusalReason() != "" {
			loss.doubt = isOlderCopy
		}
	}
	return c, loss, nil
}

// noteDamageAfter records damage that follows the record z, in a log whose last readable record is logEnd. A snapshot may be
// later than that record, but does not tell how far the log went.
func (l *Loss) noteDamageAfter(z, logEnd zxid.Zxid) {
	switch {
	case z >= l.Last:
		l.Open = true
	case z >= logEnd:
		l.doubt = endIsUnreadable
	}
}

// noteRecordSeen records that the directory once contained the record z, which was ordered at the time ms (0 if unknown).
func (l *Loss) noteRecordSeen(z zxid.Zxid, ms int64) {
	if z > l.Last || z == l.Last && ms != 0 {
		l.Last = z
		l.LastMs = ms
	}
}

// salvageSnapshot returns the newest good snapshot, or the state before the first record.
func salvageSnapshot(fsys vfs.FS, dir string, loss *Loss) (*replica.State, error) {
	list, err := listSnapshots(fsys, dir)
	if err != nil {
		return nil, err
	}
	for _, info := range list {
		s, err := ReadSnapshotState(fsys, dir, info.Name, tree.OneByOne)
		if err == nil {
			return s, nil
		}
		if formats.IsUnknown(err) || vfs.IsOutOfResources(err) || errors.Is(err, fs.ErrPermission) {
			return nil, err
		}
		loss.Damage = append(loss.Damage, err)
		loss.noteRecordSeen(info.Zxid, 0)
	}
	return replica.NewState(), nil
}

// salvageLog applies the records that continue the state. It returns the last readable record of the newest segment, or
// that segment's base.
func (c *Content) salvageLog(fsys vfs.FS, dir string, loss *Loss) (logEnd zxid.Zxid, err error) {
	damage, err := wal.Salvage(fsys, dir, func(r record.Record) error {
		loss.noteRecordSeen(r.Zxid, timestampMs(r))
		continues := r.Zxid.Follows(c.Zxid) && record.NextChain(c.Chain, r.Zxid, r.Kind, r.Body()) == r.Chain
		if continues || r.Zxid == c.Zxid {
			return c.applyIfNewer(r)
		}
		return nil
	})
	if errors.Is(err, wal.ErrMissing) && isDamage(err) {
		loss.Damage = append(loss.Damage, err)
		loss.Open = true
	} else if err != nil {
		return 0, err
	}
	if last, err := wal.LastReadableZxid(fsys, dir); err == nil { // the newest segment may have no records
		logEnd = last
		loss.noteRecordSeen(logEnd, 0)
	}
	loss.Saved = c.Zxid
	loss.noteRecordSeen(c.Zxid, 0)
	for _, d := range damage {
		loss.Damage = append(loss.Damage, d)
		loss.noteRecordSeen(d.After, 0)
	}
	if n := len(damage); n > 0 {
		loss.noteDamageAfter(damage[n-1].After, logEnd)
	}
	return logEnd, nil
}
