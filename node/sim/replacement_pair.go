package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// replacementPair are two machines with one server number: one that operators believe lost, and its replacement.
type replacementPair struct {
	former      *server
	replacement *server // in World.servers

	// views says what each other server sees at the address that the two share; nil if they have different addresses.
	views map[zxid.ServerID]view
	r     *rand.Rand

	oldRelease bool // the hellos of the former machine do not say that it has had the vote
}

// view is what one server sees of the twins.
type view struct {
	dialsFormer bool // its dials reach the former machine
	acceptsBoth bool // the twin that it does not dial can still connect to it
}

// swapInEmptyMachine gives the number of s to a machine with an empty data directory, which is not started yet. s keeps its own
// directory.
func (w *World) swapInEmptyMachine(s *server, r *rand.Rand) *replacementPair {
	fresh := &server{
		w:           w,
		id:          s.id,
		fs:          vfs.NewMemory(),
		secrets:     r,
		clockRate:   s.clockRate,
		incarnation: s.incarnation + 1,
		run:         s.run + 1000,
		table:       s.table,
		joins:       s.joins,
	}
	w.servers[s.id-1] = fresh
	w.network.twins = &replacementPair{former: s, replacement: fresh, r: r}
	return w.network.twins
}

// replaceRunningVoter starts an empty server at the address of a voter that still runs. For a while, that address leads to
// the old and the new machine alternately.
func (w *World) replaceRunningVoter(s *server, r *rand.Rand) {
	if !s.up || s.damaged || !s.core().Eligible() || !w.canLoseDirectory(s) {
		return
	}
	w.trace("server %d is replaced while it runs", s.id)
	t := w.swapInEmptyMachine(s, r)
	t.views = make(map[zxid.ServerID]view)
	for _, o := range w.servers {
		t.views[o.id] = view{dialsFormer: true}
	}
	t.replacement.configureToJoin()
	t.replacement.start()
	t.keepRerouting()
	w.sched.after(2_000_000+r.Int64N(10_000_000), func() {
		if w.network.twins == t {
			w.stopReplacedMachine()
		}
	})
}

// stopReplacedMachine ends the former machine for good, if there is one.
func (w *World) stopReplacedMachine() {
	t := w.network.twins
	if t == nil {
		return
	}
	w.trace("the former server %d is lost for good", t.former.id)
	t.former.gone = true
	t.former.stop()
	w.network.onCrash(t.former)
	w.check.archiveLog(t.former)
	w.network.twins = nil
}

// keepRerouting repeatedly picks one of the twins, and makes their shared address lead to it for some of the servers.
func (t *replacementPair) keepRerouting() {
	w := t.former.w
	if w.network.twins != t {
		return
	}
	some := slices.DeleteFunc(slices.Clone(w.servers), func(*server) bool { return t.r.IntN(4) == 0 })
	t.pointSharedAddressAt([]*server{t.former, t.replacement, t.replacement}[t.r.IntN(3)], some, t.r.IntN(2) == 0)
	w.sched.after(t.r.Int64N(2_000_000), t.keepRerouting)
}

// maybeSwitchAddressOnEvent acts when the twin s proposes a change of the members, chooses an epoch, or becomes the established
// leader. In half of these cases, it makes the shared address point to the other twin shortly afterward.
func (t *replacementPair) maybeSwitchAddressOnEvent(s *server, e *zab.Event) {
	if t == nil || t.views == nil {
		return
	}
	if s != t.former && s != t.replacement {
		return
	}
	decisive := e.Kind == zab.MembersProposed || e.Kind == zab.EpochChosen || e.Kind == zab.Established
	if !decisive || t.r.IntN(2) == 0 {
		return
	}
	other := t.former
	if s == other {
		other = t.replacement
	}
	s.w.sched.after(t.r.Int64N(200), func() {
		if s.w.network.twins == t {
			t.pointSharedAddressAt(other, s.w.servers, true)
		}
	})
}

// pointSharedAddressAt makes the given callers reach the chosen twin when they dial the shared address. If the argument 'elected' is
// true, and that twin is running and eligible, it also tries to become the leader, and the callers follow it at once.
func (t *replacementPair) pointSharedAddressAt(chosen *server, callers []*server, elected bool) {
	w := chosen.w
	elected = elected && chosen.up && chosen.core().Eligible()
	w.trace("the address of server %d shifts to its data directory %d", chosen.id, chosen.incarnation)
	if elected && !chosen.core().IsLeader() {
		chosen.runInLoop(func(r *replica.Replica) { forceRole(r.Core(), chosen.id, chosen.id) })
	}
	for _, o := range callers {
		if o.id == chosen.id {
			continue
		}
		t.views[o.id] = view{dialsFormer: chosen == t.former, acceptsBoth: t.r.IntN(4) == 0}
		for _, twin := range []*server{t.former, t.replacement} {
			if t.areSeparated(o, twin) {
				w.network.disconnect(o, twin)
			}
		}
		if elected {
			o.runInLoop(func(r *replica.Replica) { forceRole(r.Core(), o.id, chosen.id) })
		}
	}
}

// areSeparated reports whether one of two machines is a twin that the other cannot see.
func (t *replacementPair) areSeparated(a, b *server) bool {
	if t == nil || t.views == nil {
		return false
	}
	if a == t.former || a == t.replacement {
		a, b = b, a
	}
	v := t.views[a.id]
	if b.id != t.former.id || b.outsider != 0 || v.acceptsBoth {
		return false
	}
	return v.dialsFormer != (b == t.former)
}

// dialReachesOldMachine reports whether s reaches the former machine when it dials an address of the server with this number.
func (t *replacementPair) dialReachesOldMachine(s *server, id zxid.ServerID, address string) bool {
	if t == nil || id != t.former.id {
		return false
	}
	if t.views == nil {
		return address == s.w.lostAddress
	}
	return t.views[s.id].dialsFormer
}

// disconnect resets all connections between two machines.
func (n *network) disconnect(a, b *server) {
	for _, id := range n.order {
		if l := n.links[id]; l != nil && (l.a == a && l.b == b || l.a == b && l.b == a) {
			n.close(id)
		}
	}
	a.transport.forget(b)
	b.transport.forget(a)
}

// machines returns all machines of the cluster.
func (w *World) machines() []*server {
	if t := w.network.twins; t != nil {
		return append(slices.Clip(w.servers), t.former)
	}
	return w.servers
}

// machineWith returns the machine that has a member's data directory, or nil if the directory was lost.
func (w *World) machineWith(m *zab.Member) *server {
	if s := w.servers[m.ID-1]; s.dataDirIncarnation() == m.Incarnation {
		return s
	}
	if t := w.network.twins; t != nil && t.former.dataDirIncarnation() == m.Incarnation {
		return t.former
	}
	return nil
}
