package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/client/subtree"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Undo takes back the last change of a path, or the last deletions below it, through Restore.Subtree's steps (design
// note "An undo is a guarded restore"). Call Find, then Run, and finally Close.
type Undo struct {
	Path string
	// Zxid, if it is not 0, names a transaction of the change. That also finishes an undo that was interrupted.
	Zxid zxid.Zxid
	// Source is an address, as for Read, or empty for the log of the cluster itself.
	Source string
	Report func(text string) // gets warnings and notes, for people

	zk    *client.Client
	saved *subtree.Saved
}

// LaterWriteError refuses an undo that would also take back another write.
type LaterWriteError struct {
	Change *Change // nil if none was found
	Write  *Write  // the last one
}

func (e *LaterWriteError) Error() string {
	return fmt.Sprintf("transaction %s has written %s later", e.Write.Zxid, wording.PrintableLine(e.Write.Path))
}

// Find returns the change. It may fail with a *LaterWriteError.
func (u *Undo) Find(ctx context.Context, to Target) (_ *Change, err error) {
	if u.zk, err = to.dialSuper(ctx, "undo"); err != nil {
		return nil, err
	}
	search := u.searchCluster
	if u.Source != "" {
		search = u.searchFiles
	}
	s, err := search(ctx, to)
	if err != nil {
		return nil, err
	}
	if err := u.checkFound(s); err != nil {
		return nil, err
	}
	c := s.change
	slices.Sort(c.Ephemerals)
	u.saved, err = subtree.Undo{
		Root:    u.Path,
		After:   s.state.Tree.ScanNodes,
		Before:  c.before,
		Mark:    fmt.Sprintf("%s%x", markPrefix, uint64(c.First.Zxid)),
		Resumes: u.Zxid != 0,
	}.Save()
	return c, err
}

func (u *Undo) searchCluster(ctx context.Context, to Target) (*search, error) {
	r, err := openPast(ctx, to.Cluster, "after the path, name a server's data directory, or a continuous backup")
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return u.search(pastsOf(ctx, r, u.Report))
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
	s, err := u.search(eachPast(pasts...))
	if err == nil && (&Loaded{State: s.state}).firstProof().cluster != self.Cluster {
		err = fmt.Errorf("%s is of another cluster; to take a subtree from there, use 'zabkeeper backup restore --path'", u.Source)
	}
	return s, err
}

// search goes through the pasts, the shortest first, until one is conclusive. An older snapshot stands in
// for one that is damaged.
func (u *Undo) search(pasts iter.Seq2[past, error]) (found *search, failure error) {
	for p, err := range pasts {
		if err != nil {
			return nil, err
		}
		if u.Zxid != 0 && p.base >= u.Zxid || found != nil && p.base >= found.base {
			continue
		}
		s, err := searchPast(p, u.Path, u.Zxid)
		switch {
		case err == nil && s.isConclusive():
			return s, nil
		case err == nil:
			found = s
		case errors.Is(err, errMissing), errors.Is(err, fs.ErrNotExist), errors.Is(err, pull.ErrRemoved): // a running server removes its old files
		case IsDamaged(err):
			failure = cmp.Or(failure, err)
		default:
			return nil, err
		}
	}
	switch {
	case failure != nil: // what cannot be read may be part of the change
		return nil, failure
	case found == nil && u.Zxid != 0:
		return nil, fmt.Errorf("the log does not reach back to %s; %s", u.Zxid, adviceForOlder)
	case found == nil:
		return nil, fmt.Errorf("no snapshot is continued by the log; %s", adviceForOlder)
	}
	return found, nil
}

const adviceForOlder = "name a continuous backup after the path, or use 'zabkeeper backup restore --path'"

// checkFound returns an error unless the search has found a change that can be undone.
func (u *Undo) checkFound(s *search) error {
	c, path := s.change, wording.PrintableLine(u.Path)
	switch {
	case u.Zxid != 0 && !c.has(u.Zxid):
		return fmt.Errorf("%s is neither a change of %s nor a deletion below it, or it is an undo; 'zabkeeper history --path' lists the changes", u.Zxid, path)
	case c == nil && s.last != nil && !s.last.isUndo():
		return &LaterWriteError{Write: s.last}
	case c == nil && s.base == 0:
		return fmt.Errorf("%s was never changed", path)
	case c == nil:
		return fmt.Errorf("found no change of %s, but the log begins only %s; for an older change, %s", path, describeStart(s.base, s.since), adviceForOlder)
	// Applications release locks and delete the entries of queues all the time. Whoever undoes a deleteall does not mean those.
	case c.follows != nil && c.isRoutine() && !c.isUndone && u.Zxid == 0:
		return &LaterWriteError{Change: c.follows, Write: s.last}
	case c.isOverwritten:
		return &LaterWriteError{Change: c, Write: s.last}
	case s.state.Tree.IsEphemeral(u.Path), c.before[u.Path] != nil && c.before[u.Path].Kind == wire.NodeEphemeral:
		return fmt.Errorf("%s is or was an ephemeral znode, which belongs to its session; no change of it can be undone", path)
	case c.mayBeUndo && u.Zxid == 0:
		return fmt.Errorf("the last change of %s may itself be an undo, which began before the log does; to undo it all the same, add --zxid %s", path, c.First.Zxid)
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

// IsUndone reports whether an undo of the change has begun.
func (c *Change) IsUndone() bool { return c.isUndone }

// Describe says what the write was, and who made it when. The function 'show' returns the text for a path.
func (w *Write) Describe(show func(path string) string) string {
	return w.describe(w.Op.String() + " of " + show(w.Path))
}

// Describe is like Write.Describe.
func (c *Change) Describe(show func(path string) string) string {
	if !c.First.onlyDeletes || c.Deleted == 1 {
		return c.First.Describe(show)
	}
	what := fmt.Sprintf("deletion of %d znodes", c.Deleted)
	if c.Last.Zxid != c.First.Zxid {
		what += ", ending with " + show(c.Last.Path) + " at " + FormatTime(c.Last.At) + ", begun"
	} else {
		what += ", including " + show(c.Last.Path) + ","
	}
	return c.First.describe(what)
}

func (w *Write) describe(what string) string {
	who := wording.PrintableLine(strings.Join(append(slices.Clone(w.Client.Identities), fmt.Sprintf("session 0x%x", w.Session)), ", "))
	if w.Client.Address != "" {
		who += ", from " + wording.PrintableLine(w.Client.Address)
	}
	switch {
	case w.isUndo():
		who = "an undo, " + who
	case w.Op == tree.OpMirror:
		who = "a restore or a migration"
	case w.Op == tree.OpReap:
		who = "the servers"
	}
	return fmt.Sprintf("%s at %s (zxid %s), by %s", what, FormatTime(w.At), w.Zxid, who)
}
