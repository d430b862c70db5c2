package backup

import (
	"bytes"
	"cmp"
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

// markPrefix begins the subtree.Undo.Mark of an undo. The first zxid that it takes back follows, in hexadecimal digits.
const markPrefix = "/zookeeper/undo-0x"

// query says what a search looks for.
type query struct {
	root    string
	after   moment    // if it is set, the list begins with the first change after it
	named   zxid.Zxid // Undo.Zxid
	listMax int
}

// search replays a past, and lists the last changes of a subtree.
type search struct {
	query
	state *replica.State
	start searchStart

	changes []*Change
	dropped bool    // the list has lost its first changes
	recent  []dated // the deletions of the last togetherWithin that have not been undone
	cut     cut     // divides the log at the moment
	isAfter bool    // the replay has passed the moment

	// The current transaction has touched these znodes of the subtree and above it. The values are as in Change.earlier.
	touched map[string]*wire.MirrorNode
	// early has the same for the time between the moment and the first change, in which only ephemeral znodes change.
	early map[string]*wire.MirrorNode
	// sessions has the open sessions that have begun since the snapshot or made an undo, each with the zxid in its mark.
	sessions map[uint64]zxid.Zxid
}

// searchStart is the earliest state to which a search can go back, and what that state shows about the time before it.
type searchStart struct {
	dated
	isRestore bool // it is the end of a restore or a migration, whose writes are not those of clients
	// No znode below the root was deleted after lostBelow, and neither the root nor an ancestor after lostAbove.
	lostBelow, lostAbove zxid.Zxid
	rootCreated          time.Time // zero if the root is missing
}

func searchPast(p past, q query) (*search, error) {
	state, err := p.load()
	if err != nil {
		return nil, err
	}
	s := &search{query: q, state: state, start: startOf(state.Tree, q.root), cut: cut{until: q.after.time, end: p.base},
		touched: map[string]*wire.MirrorNode{}, early: map[string]*wire.MirrorNode{}, sessions: map[uint64]zxid.Zxid{}}
	s.start.dated = dated{p.base, p.at}
	state.Tree.Observe(s.noteTouch)
	err = p.records(state, s.apply)
	if s.cut.lastKept.zxid != 0 {
		s.cut.begun = p.begun
	}
	return s, err
}

func startOf(t *tree.Tree, root string) (start searchStart) {
	for n := range t.ScanNodes {
		if string(n.Path) == root {
			start.rootCreated = time.UnixMilli(n.Ctime)
			start.lostAbove = min(start.lostAbove, zxid.Zxid(n.Czxid))
		}
		if n.Created == 0 || !concerns(n.Path, root) {
			continue
		}
		stat, _ := t.Stat(string(n.Path))
		if len(n.Path) == 1 {
			stat.NumChildren-- // /zookeeper was never created
		}
		switch {
		case n.Created == int64(stat.NumChildren): // it has never lost a child
		case len(n.Path) < len(root):
			start.lostAbove = max(start.lostAbove, zxid.Zxid(n.Pzxid))
		default:
			start.lostBelow = max(start.lostBelow, zxid.Zxid(n.Pzxid))
		}
	}
	return start
}

// concerns reports whether a znode is in the subtree, or above it.
func concerns(path []byte, root string) bool {
	if n := min(len(path), len(root)); string(path[:n]) != root[:n] {
		return false
	}
	p := string(path)
	return (zpath.Within(p, root) || zpath.Within(root, p)) && !zpath.Within(p, "/zookeeper")
}

// lastDeletion returns the latest zxid before the start at which a znode of the subtree may have been deleted, or 0 if that
// was not shortly before the given time.
func (s *searchStart) lastDeletion(shortlyBefore time.Time) zxid.Zxid {
	switch {
	case shortlyBefore.Sub(s.at) >= togetherWithin:
		return 0
	case !s.rootCreated.IsZero() && shortlyBefore.Sub(s.rootCreated) >= togetherWithin:
		return s.lostBelow
	}
	return max(s.lostBelow, s.lostAbove)
}

// lacks returns the last transaction before the start that could change the result, or 0.
func (s *search) lacks() zxid.Zxid {
	i := s.lastChange()
	switch {
	case s.start.isRestore, !s.after.isNewest() && s.reachesMoment():
		return 0
	case !s.after.isNewest(), i < 0, s.changes[i].MayBeOlder:
		return s.start.zxid
	case s.named != 0:
		return 0
	}
	c := s.changes[i]
	switch {
	case i == 0 && c.Created > 0 && c.isOneWriteOf(s.root): // is it the only change?
		if s.start.rootCreated.IsZero() {
			return s.start.lostAbove
		}
		return s.start.zxid
	// Taking back a new value harms nothing that an earlier znode of that name has had, so that is not worth another pass.
	case c.Created+c.Deleted == 0 && c.isOneWriteOf(s.root):
		return min(s.start.lostBelow, s.start.lastDeletion(c.At))
	}
	return s.start.lastDeletion(c.At)
}

func (s *search) reachesMoment() bool {
	if s.after.zxid != 0 {
		return s.start.zxid <= s.after.zxid
	}
	return !s.start.at.IsZero() && !s.start.at.After(s.after.time)
}

// lastChange returns the index of the last change that is no undo, or -1.
func (s *search) lastChange() int {
	i := len(s.changes) - 1
	for i >= 0 && s.changes[i].IsUndo() {
		i--
	}
	return i
}

func (s *search) noteTouch(path []byte, before *wire.MirrorNode) {
	if _, noted := s.touched[string(path)]; noted || !concerns(path, s.root) {
		return
	}
	if before != nil {
		before = new(*before)
		before.Path, before.Data = bytes.Clone(path), bytes.Clone(before.Data)
	}
	s.touched[string(path)] = before
}

func (s *search) apply(r record.Record) error {
	if len(s.touched) > 0 {
		s.touched = map[string]*wire.MirrorNode{} // clearing a map that was once large is slow
	}
	previous, wasInCharge := s.state.Zxid, s.state.Tree.Mirror().InCharge()
	txn, res, err := applyKnown(s.state, r)
	now := dated{zxid: r.Zxid}
	if txn != nil && txn.TimeMs != 0 {
		now.at = time.UnixMilli(txn.TimeMs)
	}
	s.noteTime(now)
	if txn == nil || res.Failed() {
		return err
	}
	s.noteSession(txn, res)
	switch {
	case !wasInCharge || !s.state.Tree.Mirror().InCharge():
		s.start = searchStart{dated: now, isRestore: true}
		s.changes, s.recent, s.dropped, s.early = nil, nil, false, map[string]*wire.MirrorNode{}
		return nil
	case len(s.touched) == 0, !s.after.isNewest() && !s.isAfter:
		return nil
	}
	if w := s.describe(txn); w.Path != "" {
		w.Before, w.First, w.Last, w.At, w.until = previous, r.Zxid, r.Zxid, now.at, now.at
		s.add(w, txn)
	}
	if len(s.changes) > 0 {
		remember(s.changes[len(s.changes)-1].earlier, s.touched)
	} else if s.isAfter {
		remember(s.early, s.touched)
	}
	return nil
}

func (s *search) noteTime(now dated) {
	if s.isAfter = s.isAfter || s.after.precedes(now.zxid, now.at); !s.isAfter {
		s.cut.end = now.zxid
	}
	if now.at.IsZero() {
		return
	}
	isFirst := s.cut.lastKept.zxid == 0 && s.cut.firstOmitted.zxid == 0
	if isFirst && (s.start.at.IsZero() || now.at.Before(s.start.at)) {
		s.start.at = now.at
	}
	s.cut.add(now)
}

func (s *search) noteSession(txn *tree.Transaction, res *tree.Result) {
	switch txn.Op {
	case tree.OpCreateSession:
		s.sessions[res.Session.ID] = 0
	case tree.OpCloseSession:
		delete(s.sessions, txn.Session)
	case tree.OpMulti:
		for step := range txn.Steps {
			if digits, ok := bytes.CutPrefix(step.Path, []byte(markPrefix)); ok && step.Op == wire.OpCheckNotExists && isSuper(txn) {
				z, _ := strconv.ParseUint(string(digits), 16, 64) // 0 is no mark
				s.sessions[txn.Session] = zxid.Zxid(z)
			}
			break
		}
	default:
	}
}

func isSuper(txn *tree.Transaction) bool { return slices.Contains(txn.Identities.List(), tree.Super) }

// describe returns what the current transaction has done to the subtree. Path is empty if it has changed no persistent znode.
func (s *search) describe(txn *tree.Transaction) *Change {
	w := &Change{Op: txn.Op, Session: txn.Session, undoes: s.sessions[txn.Session]}
	for p, before := range s.touched {
		now, exists := s.state.Tree.Stat(p)
		was, is := before != nil && before.Kind != wire.NodeEphemeral, exists && !s.state.Tree.IsEphemeral(p)
		switch {
		case len(p) < len(s.root):
			if is && !was {
				w.elsewhere.add(OtherWrite{"create", p})
			}
			continue
		case was && !is:
			w.Deleted++
		case is && (!was || now.Czxid != before.Czxid):
			w.Created++
		case is && (now.Mzxid != before.Mzxid || now.Aversion != before.Aversion):
			w.Set++
		default:
			continue
		}
		w.Path = topmost(w.Path, p)
	}
	if w.Path == "" {
		return w
	}
	w.Client = txn.Identities.Client()
	for step := range txn.Steps {
		isSequentialRoot := step.Flags.Sequential() && strings.HasPrefix(s.root, string(step.Path))
		if name := step.AuditName(); name != "" && !zpath.Within(string(step.Path), s.root) && !isSequentialRoot {
			w.elsewhere.add(OtherWrite{name, string(step.Path)})
			w.elsewhere.HasDeleted = w.elsewhere.HasDeleted || name == "delete"
		}
	}
	return w
}

// add puts a transaction into the list.
func (s *search) add(w *Change, txn *tree.Transaction) {
	for len(s.recent) > 0 && w.At.Sub(s.recent[0].at) >= togetherWithin {
		s.recent = s.recent[1:]
	}
	last := &Change{}
	if len(s.changes) > 0 {
		last = s.changes[len(s.changes)-1]
	}
	switch old := last.earlier[w.Path]; {
	case w.Op == tree.OpReap && last.Deleted > 0 && old != nil && old.Kind != wire.NodePersistent:
		return // the last change has emptied this container
	case s.continues(last, w):
		last.extend(w)
	default:
		s.begin(w, txn)
	}
	if w.IsUndo() {
		s.recent = slices.DeleteFunc(s.recent, func(d dated) bool { return d.zxid >= w.undoes })
	} else if w.Deleted > 0 {
		s.recent = append(s.recent, dated{w.First, w.At})
	}
}

// continues reports whether a transaction belongs to the last change.
func (s *search) continues(last, w *Change) bool {
	switch {
	case last.First == 0 || last.Session != w.Session || last.undoes != w.undoes:
		return false
	case w.IsUndo():
		return true
	case w.At.Sub(last.until) >= togetherWithin || last.onlyDeletes() != w.onlyDeletes():
		return false
	case w.onlyDeletes(): // --zxid takes back no deleteall that was complete before the one that it names
		return w.First > s.named || last.Op != tree.OpDeleteRecursive && w.Op != tree.OpDeleteRecursive
	}
	_, repeats := last.earlier[w.Path]
	return s.named == 0 && last.Op == w.Op && !repeats
}

// begin adds a change to the list.
func (s *search) begin(c *Change, txn *tree.Transaction) {
	c.earlier, c.followsDeletion = map[string]*wire.MirrorNode{}, len(s.recent) > 0
	if len(s.changes) == 0 {
		c.earlier = s.early
	}
	if _, isKnown := s.sessions[c.Session]; !isKnown && s.after.isNewest() && s.start.zxid != 0 && !s.start.isRestore {
		isNamed := c.First == s.named && c.Op == tree.OpDeleteRecursive
		continuesRun := len(s.changes) == 0 && c.onlyDeletes() && c.Op != tree.OpReap && !isNamed && s.start.lastDeletion(c.At) != 0
		lacksMark := c.Op == tree.OpSetACL && isSuper(txn) && c.At.Sub(s.start.at) < togetherWithin // an undo's mark precedes it
		c.MayBeOlder = continuesRun || lacksMark
	}
	if s.changes = append(s.changes, c); len(s.changes) > s.listMax {
		s.shorten()
	}
}

// shorten removes the change from the older half of the list that has deleted the least, because an application's daily writes
// must not push a deleteall out. The first change after the moment stays.
func (s *search) shorten() {
	older := s.changes[:len(s.changes)-s.listMax/2]
	if !s.after.isNewest() {
		older = older[1:]
	}
	i := slices.Index(s.changes, slices.MinFunc(older, func(a, b *Change) int { return cmp.Compare(a.Deleted, b.Deleted) }))
	if i > 0 {
		s.changes[i-1].absorb(s.changes[i])
	} else {
		s.dropped = true
	}
	s.changes = slices.Delete(s.changes, i, i+1)
}
