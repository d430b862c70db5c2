package backup

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// markPrefix begins the subtree.Undo.Mark of an undo. The zxid of the change follows, in hexadecimal digits.
const markPrefix = "/zookeeper/undo-0x"

// Write is a transaction that has changed a subtree.
type Write struct {
	Zxid    zxid.Zxid
	At      time.Time
	Op      tree.Op
	Session uint64
	Client  tree.Client
	Path    string // the topmost znode of the subtree that it has changed
	// IsScattered is set if it has also changed znodes of the subtree that are not below Path.
	IsScattered bool

	undoes       zxid.Zxid // if it belongs to an undo: the first transaction of that change
	deleted      int       // how many znodes of the subtree it has deleted
	onlyDeletes  bool      // it has done nothing else there
	replacesRoot bool      // it has created or deleted the subtree's root
}

// Change is what one undo takes back: a transaction, or one session's unbroken run of deletions, because a deleteall has
// no id in the log.
type Change struct {
	First, Last Write
	Deleted     int // how many znodes of the subtree it has deleted
	// Elsewhere has the first paths outside the subtree that it has changed.
	Elsewhere        []string
	ElsewhereHasMore bool
	// Ephemerals are the ephemeral znodes that it has changed or deleted, sorted.
	Ephemerals []string
	// MayBeOlder is set if the run of deletions may have begun before the records that were read.
	MayBeOlder bool
	// Break is another session's write between earlier deletions of this session and the run, or nil.
	Break *Write
	// MovedFrom is the topmost znode that the change has deleted elsewhere while it created the subtree, as mv does. Its undo
	// would then delete the only copy. It is empty once an undo of those deletions has begun.
	MovedFrom string

	before        map[string]*wire.MirrorNode // as in subtree.Undo
	follows       *Change                     // another session's deleteall, not undone, after which there were only routine deletions
	isOverwritten bool                        // there is a write after it, other than its undo
	isUndone      bool                        // an undo has begun
	mayBeUndo     bool                        // it may itself be an undo, whose mark is before the records that were read
}

// elsewhereMax limits Change.Elsewhere.
const elsewhereMax = 10

func (c *Change) has(z zxid.Zxid) bool { return c != nil && c.First.Zxid <= z && z <= c.Last.Zxid }

// isMinor reports whether the change has deleted at most one znode, or only ephemeral ones, as the release of a lock does.
func (c *Change) isMinor() bool { return c.Deleted <= 1 || c.Deleted == len(c.Ephemerals) }

// isRoutine reports whether the change looks like an application's daily deletions. A deleteall that deletes one znode at a
// time differs in that it ends with their ancestor.
func (c *Change) isRoutine() bool {
	return c.Deleted > 0 && c.isMinor() || c.Last.deleted == 1 && !zpath.Within(c.First.Path, c.Last.Path)
}

// search replays a past, and finds the last change of a subtree that can be undone.
type search struct {
	root   string
	wanted zxid.Zxid // if it is not 0, the change must have this transaction
	state  *replica.State
	base   zxid.Zxid
	since  time.Time // of the first transaction

	change *Change
	last   *Write // the last write in the subtree

	// The current transaction has touched these znodes of the subtree and above it. The values are as in Change.before.
	touched map[string]*wire.MirrorNode
	// sessions has what is known of the open sessions that have begun or written since the snapshot.
	sessions map[uint64]sessionFacts
	// hadChildren is set while the root is one that had or had lost children at the snapshot.
	hadChildren bool
	runsEnded   zxid.Zxid // no run of deletions goes on after this write
}

type sessionFacts struct {
	isKnown  bool      // all of its current run of deletions is after the snapshot
	isNew    bool      // it has begun after the snapshot
	deleting zxid.Zxid // its last write in the subtree, if that may be part of a longer run of deletions
	undoes   zxid.Zxid // the change in its mark
}

func searchPast(p past, root string, wanted zxid.Zxid) (*search, error) {
	state, err := p.load()
	if err != nil {
		return nil, err
	}
	s := &search{root: root, wanted: wanted, state: state, base: p.base,
		touched: map[string]*wire.MirrorNode{}, sessions: map[uint64]sessionFacts{}}
	stat, _ := state.Tree.Stat(root)
	s.hadChildren = p.base != 0 && (stat.Cversion != 0 || stat.NumChildren != 0)
	state.Tree.Observe(s.noteTouch)
	return s, p.records(state, s.apply)
}

// isConclusive reports whether an earlier snapshot would lead to the same result.
func (s *search) isConclusive() bool {
	c := s.change
	switch {
	case s.base == 0:
		return true
	case s.last != nil && s.last.undoes != 0 && s.last.undoes <= s.base:
		return false
	case c == nil:
		return s.last != nil || s.wanted != 0
	}
	return c.isOverwritten || !c.MayBeOlder && !c.mayBeUndo
}

func (s *search) noteTouch(path []byte, before *wire.MirrorNode) {
	if n := min(len(path), len(s.root)); string(path[:n]) != s.root[:n] {
		return
	}
	if _, noted := s.touched[string(path)]; noted {
		return
	}
	p := string(path)
	if !zpath.Within(p, s.root) && !zpath.Within(s.root, p) || zpath.Within(p, "/zookeeper") {
		return
	}
	if before != nil {
		before = new(*before)
		before.Path, before.Data = bytes.Clone(path), bytes.Clone(before.Data)
	}
	s.touched[p] = before
}

func (s *search) apply(r record.Record) error {
	if len(s.touched) > 0 {
		s.touched = map[string]*wire.MirrorNode{} // clearing a map that was once large is slow
	}
	txn, res, err := applyKnown(s.state, r)
	if txn == nil || res.Failed() {
		return err
	}
	if s.since.IsZero() && txn.TimeMs != 0 {
		s.since = time.UnixMilli(txn.TimeMs)
	}
	s.noteSession(txn, res)
	if len(s.touched) == 0 {
		return nil
	}
	// The end of a session is no write, unless it takes the root with it.
	if w := s.describe(r.Zxid, txn); w != nil && (txn.Op != tree.OpCloseSession || w.Path == s.root) {
		s.add(w, txn)
	}
	if c := s.change; c != nil && !c.isOverwritten {
		for p, n := range s.touched {
			if _, noted := c.before[p]; !noted {
				c.before[p] = n
			}
		}
	}
	return nil
}

func (s *search) noteSession(txn *tree.Transaction, res *tree.Result) {
	switch txn.Op {
	case tree.OpCreateSession:
		s.sessions[res.Session.ID] = sessionFacts{isKnown: true, isNew: true}
	case tree.OpCloseSession:
		delete(s.sessions, txn.Session)
	case tree.OpMulti:
		for step := range txn.Steps {
			if digits, ok := bytes.CutPrefix(step.Path, []byte(markPrefix)); ok && step.Op == wire.OpCheckNotExists && isSuper(txn) {
				z, _ := strconv.ParseUint(string(digits), 16, 64) // 0 is no mark
				s.sessions[txn.Session] = sessionFacts{undoes: zxid.Zxid(z)}
				if s.change.has(zxid.Zxid(z)) {
					s.change.MovedFrom = ""
				}
			}
			break
		}
	default:
	}
}

func isSuper(txn *tree.Transaction) bool { return slices.Contains(txn.Identities.List(), tree.Super) }

// describe returns what the current transaction has done to the subtree, or nil if it has at most raised counters.
func (s *search) describe(z zxid.Zxid, txn *tree.Transaction) *Write {
	w := Write{Zxid: z, At: time.UnixMilli(txn.TimeMs), Op: txn.Op, Session: txn.Session, onlyDeletes: true}
	var changed []string
	for p, before := range s.touched {
		if len(p) < len(s.root) {
			continue
		}
		switch now, exists := s.state.Tree.Stat(p); {
		case before != nil && !exists:
			w.deleted++
			w.replacesRoot = w.replacesRoot || p == s.root
		case exists && (before == nil || now.Czxid != before.Czxid):
			w.onlyDeletes = false
			w.replacesRoot = w.replacesRoot || p == s.root
		case exists && (now.Mzxid != before.Mzxid || now.Aversion != before.Aversion):
			w.onlyDeletes = false
		default:
			continue
		}
		changed = append(changed, p)
		if w.Path == "" || len(p) < len(w.Path) || len(p) == len(w.Path) && p < w.Path {
			w.Path = p
		}
	}
	if w.Path == "" {
		return nil
	}
	w.IsScattered = slices.ContainsFunc(changed, func(p string) bool { return !zpath.Within(p, w.Path) })
	w.Client = txn.Identities.Client()
	w.undoes = s.sessions[w.Session].undoes
	return &w
}

// CanBeUndone reports whether the write is of a kind that an undo of its path takes back.
func (w *Write) CanBeUndone() bool {
	return !w.isUndo() && w.Op != tree.OpMirror && w.Op != tree.OpCloseSession
}

func (w *Write) isUndo() bool { return w.undoes != 0 }

// isWhole reports whether the write is a complete deleteall, and so not part of a run.
func (w *Write) isWhole() bool { return w.Op == tree.OpDeleteRecursive || w.Op == tree.OpReap }

// add decides what a write means for the change: it continues, undoes, replaces or follows it.
func (s *search) add(w *Write, txn *tree.Transaction) {
	c, facts := s.change, s.sessions[w.Session]
	isLatest := c != nil && !c.isOverwritten
	switch {
	case isLatest && c.has(w.undoes):
		c.isUndone = true
	// The servers delete a container that the change has emptied.
	case isLatest && w.Op == tree.OpReap && c.before[w.Path] != nil && c.before[w.Path].Kind != wire.NodePersistent && c.Deleted > 0:
		return
	case isLatest && !c.isUndone && w.onlyDeletes && !w.isWhole() && facts.deleting == c.Last.Zxid:
		s.extend(w, txn)
	case s.beginsChange(w):
		s.change = &Change{First: *w, before: map[string]*wire.MirrorNode{}, follows: s.deleteAllBefore(w)}
		s.noteDoubts(w, txn)
		s.extend(w, txn)
	case isLatest:
		c.isOverwritten = true
	}
	facts.isKnown, facts.deleting = true, 0
	if w.onlyDeletes && !w.isWhole() && !w.replacesRoot {
		facts.deleting = w.Zxid
	}
	if w.Op != tree.OpCloseSession {
		s.sessions[w.Session] = facts
	}
	if w.replacesRoot || w.isUndo() { // that ends every run
		s.hadChildren = false
		s.runsEnded = w.Zxid
	}
	s.last = w
}

func (s *search) beginsChange(w *Write) bool {
	c := s.change
	switch {
	case w.isUndo(), w.Op == tree.OpMirror, w.Path != s.root && (!w.onlyDeletes || w.Op == tree.OpReap):
		return false
	case s.wanted != 0:
		return w.Zxid <= s.wanted
	}
	// Applications create a missing parent at once. Whoever undoes a deleteall does not mean that create.
	followsDeleteAll := c != nil && c.Deleted > 1 && c.Last.replacesRoot && !c.isUndone
	return !followsDeleteAll || !w.replacesRoot || w.onlyDeletes || w.Session == c.Last.Session
}

// deleteAllBefore returns the value of Change.follows for a change that begins with this write.
func (s *search) deleteAllBefore(w *Write) *Change {
	switch c := s.change; {
	case c == nil, c.isUndone, w.Path == s.root, w.isWhole():
		return nil
	case c.isMinor(), c.isRoutine() && c.follows != nil:
		return c.follows
	case c.Last.Session != w.Session:
		return c
	}
	return nil
}

// noteDoubts notes what is unknown about the beginning of a new change.
func (s *search) noteDoubts(w *Write, txn *tree.Transaction) {
	c, facts := s.change, s.sessions[w.Session]
	if w.onlyDeletes && !w.isWhole() && w.Op != tree.OpCloseSession {
		c.MayBeOlder = s.hadChildren && !facts.isKnown
		if facts.deleting > s.runsEnded {
			c.Break = s.last
		}
	}
	c.mayBeUndo = w.Op == tree.OpSetACL && s.base != 0 && !facts.isNew && isSuper(txn)
}

// extend adds the current transaction to the change.
func (s *search) extend(w *Write, txn *tree.Transaction) {
	c := s.change
	c.Last = *w
	c.Deleted += w.deleted
	for p, before := range s.touched {
		switch {
		case before == nil && len(p) < len(s.root): // a parent that it has created
			c.addElsewhere(p)
		case before != nil && before.Kind == wire.NodeEphemeral && len(p) >= len(s.root):
			c.Ephemerals = append(c.Ephemerals, p)
		}
	}
	for step := range txn.Steps {
		isSequentialRoot := step.Flags.Sequential() && strings.HasPrefix(s.root, string(step.Path))
		if step.AuditName() != "" && !zpath.Within(string(step.Path), s.root) && !isSequentialRoot {
			c.addElsewhere(string(step.Path))
			isDeletion := step.Op == wire.OpDelete || step.Op == wire.OpDeleteRecursive
			if isDeletion && w.replacesRoot && !w.onlyDeletes && (c.MovedFrom == "" || len(step.Path) < len(c.MovedFrom)) {
				c.MovedFrom = string(step.Path)
			}
		}
	}
}

func (c *Change) addElsewhere(path string) {
	switch {
	case slices.Contains(c.Elsewhere, path):
	case len(c.Elsewhere) == elsewhereMax:
		c.ElsewhereHasMore = true
	default:
		c.Elsewhere = append(c.Elsewhere, path)
	}
}
