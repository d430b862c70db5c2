package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"runtime"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The limits of Undo.ListMax.
const (
	listedMin = 3
	ListedMax = 10
)

// Undo returns a subtree to a moment, through Restore.Subtree's steps (design note "An undo is a guarded restore").
// Call Find, Choose, Run, and finally Close.
type Undo struct {
	Path string
	// Until or UpTo, if set, name the moment. The list then begins with the first change after it.
	Until time.Time
	UpTo  zxid.Zxid
	// Zxid, if it is not 0, is a transaction of the change to take back, which must be the last.
	Zxid        zxid.Zxid
	OnlyMissing bool // as in subtree.Undo
	ListMax     int  // limits the list
	// Source is an address, as for Read, or empty for the log of the cluster itself.
	Source string
	Report func(text string) // gets warnings and notes, for people

	zk    *client.Client
	found *search
	saved *subtree.Saved
}

// ChangeList has the last changes of a subtree.
type ChangeList struct {
	Changes []*Change // the oldest first
	Since   time.Time // how far back the list reaches; zero if that is unknown
	IsAll   bool      // there is no earlier change
	// Last is the index of the last change that is no undo. Unless Doubt is nil, a person has to choose what to take back.
	Last  int
	Doubt error
}

// Find reads the log. The list is empty only if nothing has changed since the given moment.
func (u *Undo) Find(ctx context.Context, to Target) (_ *ChangeList, err error) {
	if u.zk, err = to.dialSuper(ctx, "undo"); err != nil {
		return nil, err
	}
	search := u.searchCluster
	if u.Source != "" {
		search = u.searchFiles
	}
	if u.found, err = search(ctx, to); err != nil {
		return nil, err
	}
	return u.found.list()
}

func (u *Undo) query() query {
	return query{root: u.Path, after: moment{u.Until, u.UpTo}, named: u.Zxid, listMax: min(max(u.ListMax, listedMin), ListedMax)}
}

func (u *Undo) searchCluster(ctx context.Context, to Target) (*search, error) {
	r, err := openPast(ctx, to.Cluster, "after the path, name a server's data directory, or a continuous backup")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return u.query().search(pastsOf(ctx, r, u.query().suits, u.Report))
}

func (u *Undo) searchFiles(ctx context.Context, to Target) (*search, error) {
	self := to.Asker.Server(ctx, u.zk.Server()).Self
	if self == nil {
		return nil, fmt.Errorf("%s does not say to which cluster it belongs; try again", u.zk.Server())
	}
	parent, name := splitAddress(u.Source)
	folder, err := Open(cmp.Or(parent, "."), u.Report)
	if err != nil {
		return nil, err
	}
	defer folder.Close() //nolint:errcheck // only reads
	pasts, err := folder.pasts(ctx, name, self.Cluster)
	if err != nil {
		return nil, err
	}
	// Backups may reach back for months, so this goes back one at a time. A copied snapshot's time can be too late.
	first := max(0, slices.IndexFunc(pasts, u.query().suits))
	late := slices.Clone(pasts[:first])
	slices.Reverse(late)
	s, err := u.query().search(eachPast(slices.Concat(pasts[first:], late)...))
	if err == nil && (&Loaded{State: s.state}).firstProof().cluster != self.Cluster {
		err = fmt.Errorf("%s is of another cluster; to take a subtree from there, use 'zabkeeper backup restore --path'", u.Source)
	}
	return s, err
}

// suits reports whether a past seems to begin early enough.
func (q query) suits(p past) bool { return !q.excludes(p) && !q.after.precedes(p.base, p.at) }

func (q query) excludes(p past) bool {
	return q.named != 0 && p.base >= q.named || q.after.zxid != 0 && p.base > q.after.zxid
}

// search goes through the pasts until no earlier one could change the result. It holds one tree at a time. Another snapshot
// stands in for one that is damaged.
func (q query) search(pasts iter.Seq2[past, error]) (found *search, failure error) {
	var best *past
	var lacks zxid.Zxid
	for p, err := range pasts {
		if err != nil {
			return nil, err
		}
		if q.excludes(p) || best != nil && p.base >= lacks {
			continue
		}
		if found != nil {
			found = nil
			runtime.GC()
		}
		switch s, err := searchPast(p, q); {
		case err == nil:
			if found, best, lacks = s, &p, s.lacks(); lacks == 0 {
				return s, nil
			}
		case errors.Is(err, errMissing), errors.Is(err, fs.ErrNotExist), errors.Is(err, pull.ErrRemoved): // a running server removes its old files
		case IsDamaged(err):
			failure = cmp.Or(failure, err)
		default:
			return nil, err
		}
	}
	switch z := cmp.Or(q.named, q.after.zxid); {
	case failure != nil: // what cannot be read may be part of the change
		return nil, failure
	case best == nil && z != 0:
		return nil, fmt.Errorf("the log does not reach back to %s; %s", z, adviceForOlder)
	case best == nil:
		return nil, fmt.Errorf("no snapshot is continued by the log; %s", adviceForOlder)
	case found == nil:
		return searchPast(*best, q)
	}
	return found, nil
}

const adviceForOlder = "name a continuous backup after the path, or use 'zabkeeper backup restore --path'"

// list returns the result of a search, or an error if there is nothing to go back to.
func (s *search) list() (*ChangeList, error) {
	l := &ChangeList{Changes: s.changes, Since: s.start.at, IsAll: s.start.zxid == 0 && !s.dropped, Last: s.lastChange()}
	begins := fmt.Sprintf("the log begins only %s; %s", describeStart(s.start.zxid, s.start.at), adviceForOlder)
	if s.start.isRestore {
		begins = fmt.Sprintf("a restore or a migration has replaced the tree at %s; to go back further, use 'zabkeeper backup restore --path'",
			FormatTime(s.start.at))
	} else if s.start.zxid == 0 {
		begins = "the cluster began at " + FormatTime(s.start.at)
	}
	switch {
	case s.after.isNewest() && len(s.changes) == 0:
		return nil, fmt.Errorf("found no change of that path, other than of ephemeral znodes; %s", begins)
	case s.after.isNewest():
		if l.Doubt = s.doubt(); s.dropped {
			l.Since = s.changes[0].At
		}
		return l, nil
	case !s.reachesMoment():
		return nil, fmt.Errorf("that moment is too early: %s", begins)
	case s.after.zxid == 0:
		return l, s.cut.check(time.Now())
	case s.cut.end != s.after.zxid:
		return nil, fmt.Errorf("the log has no transaction %s; the last one before it is %s", s.after.zxid, s.cut.end)
	}
	return l, nil
}

// doubt returns nil if an undo without a moment can only mean the last change.
func (s *search) doubt() error {
	i := s.lastChange()
	if i < 0 || s.changes[i].Omitted > 0 || slices.ContainsFunc(s.changes[i+1:], func(u *Change) bool { return !s.changes[i].has(u.undoes) }) {
		return errors.New("the last change is itself an undo")
	}
	switch c := s.changes[i]; {
	case s.named != 0 && !c.has(s.named):
		return fmt.Errorf("%s is not part of the last change; there may be a later write", s.named)
	case c.Created > 0 && c.elsewhere.HasDeleted:
		return errors.New("the last change has also deleted elsewhere, as mv does, so this may be the only copy")
	case s.named != 0:
		return nil
	case c.MayBeOlder:
		return errors.New("the last change may have begun before the log does")
	case !c.isOneWriteOf(s.root) && (!c.onlyDeletes() || c.Op == tree.OpReap):
		return errors.New("the last change is neither a client's deletion, nor one write of the path itself")
	case c.Created > 0 && len(c.elsewhere.Writes) > 0:
		return errors.New("the last change has created znodes, and has also written elsewhere")
	case c.Created > 0 && i > 0:
		return errors.New("the last change has created znodes, and is not the only change")
	case c.followsDeletion:
		return errors.New("there was another deletion in the minute before the last change")
	}
	return nil
}

// describeStart says where a past begins. The time is that of its first transaction, or zero.
func describeStart(base zxid.Zxid, first time.Time) string {
	if first.IsZero() {
		return "after " + base.String()
	}
	return fmt.Sprintf("at %s, after %s", FormatTime(first), base)
}

// Run makes the writes, or with dryRun only reports them. The results are as for Restore.Subtree. The error matches
// client.ErrBadVersion if the cluster has a write in the subtree that Find has not seen.
func (u *Undo) Run(ctx context.Context, dryRun bool, changed func(subtree.Action, string)) (map[subtree.Action]int, subtree.Outlook, error) {
	return (&Restore{DryRun: dryRun, Report: u.Report}).restoreSaved(ctx, u.zk, u.saved, changed)
}

// Close ends the session.
func (u *Undo) Close() {
	if u.zk != nil {
		remote.Close(u.zk)
	}
}
