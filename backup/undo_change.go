package backup

import (
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// togetherWithin is the time within which writes may be parts of one mistake.
const togetherWithin = time.Minute

// Change is one row of the list from which a person chooses a moment: one session's unbroken run of deletions, or of like
// writes that change no znode twice.
type Change struct {
	Before, First, Last   zxid.Zxid // Before is the moment to which its undo returns
	At                    time.Time
	Op                    tree.Op // of its first transaction
	Session               uint64
	Client                tree.Client
	Path                  string // the topmost znode that it has changed
	Created, Set, Deleted int
	Omitted               int // how many changes after it are not in the list
	// MayBeOlder is set if it may have begun before the records that were read.
	MayBeOlder bool

	until           time.Time // of its last transaction
	undoes          zxid.Zxid // if it is an undo: the first transaction that it takes back
	followsDeletion bool      // another deletion came shortly before it, and has not been undone

	// These also cover the omitted changes.
	elsewhere Elsewhere
	earlier   map[string]*wire.MirrorNode // as subtree.Undo.Before, up to the next change in the list
}

// IsUndo reports whether an undo has made the change.
func (c *Change) IsUndo() bool { return c.undoes != 0 }

func (c *Change) has(z zxid.Zxid) bool { return c.First <= z && z <= c.Last }

func (c *Change) onlyDeletes() bool { return c.Created+c.Set == 0 }

func (c *Change) isOneWriteOf(path string) bool { return c.Path == path && c.First == c.Last }

// extend adds the next transaction of the run.
func (c *Change) extend(next *Change) {
	c.Last, c.until, c.Path = next.Last, next.until, topmost(c.Path, next.Path)
	c.Created, c.Set, c.Deleted = c.Created+next.Created, c.Set+next.Set, c.Deleted+next.Deleted
	c.elsewhere.merge(next.elsewhere)
}

// absorb takes over what is needed to take back the next change too.
func (c *Change) absorb(next *Change) {
	remember(c.earlier, next.earlier)
	c.elsewhere.merge(next.elsewhere)
	c.Omitted += 1 + next.Omitted
}

// remember adds the states of those znodes that have none yet.
func remember(earlier, later map[string]*wire.MirrorNode) {
	for p, n := range later {
		if _, noted := earlier[p]; !noted {
			earlier[p] = n
		}
	}
}

func topmost(a, b string) string {
	if a == "" || len(b) < len(a) || len(b) == len(a) && b < a {
		return b
	}
	return a
}

// elsewhereMax limits Elsewhere.Writes.
const elsewhereMax = 10

// Elsewhere is what transactions have done outside a subtree.
type Elsewhere struct {
	Writes     []OtherWrite // only the topmost of those that have created or deleted a subtree
	HasMore    bool
	HasDeleted bool
}

// OtherWrite is a write outside a subtree.
type OtherWrite struct{ Op, Path string }

func (w OtherWrite) covers(other OtherWrite) bool {
	return w == other || w.Op == other.Op && (w.Op == "create" || w.Op == "delete") && zpath.Within(other.Path, w.Path)
}

func (e *Elsewhere) add(w OtherWrite) {
	if slices.ContainsFunc(e.Writes, func(known OtherWrite) bool { return known.covers(w) }) {
		return
	}
	if e.Writes = slices.DeleteFunc(e.Writes, w.covers); len(e.Writes) == elsewhereMax {
		e.HasMore = true
		return
	}
	e.Writes = append(e.Writes, w)
}

func (e *Elsewhere) merge(other Elsewhere) {
	for _, w := range other.Writes {
		e.add(w)
	}
	e.HasMore, e.HasDeleted = e.HasMore || other.HasMore, e.HasDeleted || other.HasDeleted
}
