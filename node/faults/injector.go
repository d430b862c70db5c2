// Package faults injects faults into a server, for tests. It sits between the event loop and the transport to other
// servers, and delays messages of some phases of the broadcast, or drops all messages. Delays apply only after a
// follower has caught up with its leader. Delaying that recovery would make it time out and restart again and again.
package faults

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/settings/quantity"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Faults are the injected faults: delays in phases of the broadcast, or a server that neither sends nor
// receives messages on the ports for other servers.
type Faults struct {
	// Propose delays records before they are proposed: a leader's proposals, and what a follower forwards to
	// its leader.
	Propose time.Duration
	// Acknowledge delays a follower's acknowledgements.
	Acknowledge time.Duration
	// Commit delays commits on this server: the acknowledgements that a leader receives, and the commits that
	// a follower receives.
	Commit time.Duration
	Drop   bool
}

// ErrFaults is wrapped by all errors of Parse.
var ErrFaults = errors.New("not a list of faults")

// Parse reads "none", "drop", or any parts of "propose:10s,acknowledge:20s,commit:30s". It also accepts the
// short form "p:10::a:20::c:30" in seconds, and "d:0".
func Parse(s string) (Faults, error) {
	var f Faults
	if s = strings.TrimSpace(s); s == "none" || s == "" {
		return f, nil
	}
	for _, part := range strings.FieldsFunc(strings.ReplaceAll(s, "::", ","), func(r rune) bool { return r == ',' }) {
		name, value, _ := strings.Cut(strings.TrimSpace(part), ":")
		var delay *time.Duration
		switch name {
		case "propose", "p":
			delay = &f.Propose
		case "acknowledge", "a":
			delay = &f.Acknowledge
		case "commit", "c":
			delay = &f.Commit
		case "drop", "d":
			f.Drop = true
			continue
		default:
			return Faults{}, fmt.Errorf("%w: %q; write none, drop, or propose:, acknowledge: and commit: with durations, such as propose:10s", ErrFaults, part)
		}
		d, err := quantity.ParseDuration(value)
		if seconds, e := strconv.ParseUint(value, 10, 31); e == nil {
			d, err = time.Duration(seconds)*time.Second, nil
		}
		if err != nil || d < 0 {
			return Faults{}, fmt.Errorf("%w: %q is not a duration; write propose:10s, or p:10 for seconds", ErrFaults, value)
		}
		*delay = d
	}
	return f, nil
}

// String returns the long form that Parse accepts.
func (f Faults) String() string {
	var parts []string
	for _, p := range []struct {
		name string
		d    time.Duration
	}{{"propose", f.Propose}, {"acknowledge", f.Acknowledge}, {"commit", f.Commit}} {
		if p.d > 0 {
			parts = append(parts, fmt.Sprintf("%s:%v", p.name, p.d))
		}
	}
	if f.Drop {
		parts = append(parts, "drop")
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ",")
}

// SafeSessionTimeout returns a session timeout that is long enough even if every server has these delays. A write that is
// sent to a follower is delayed twice before the followers get the proposal, and up to three more times until it is
// committed there. In addition, a client waits for each server for only a part of the timeout.
func (f Faults) SafeSessionTimeout() time.Duration {
	const longest = 24 * time.Hour
	write := 2*min(f.Propose, longest) + min(f.Acknowledge, longest) + 2*min(f.Commit, longest)
	return min(5*write, longest)
}

// delayedMax is the number of delayed messages above which a link is closed.
const delayedMax = 20_000

// delayed is a message that is held back. Later messages of its link in the same direction wait too, unless isKeepAlive
// or mayOvertake lets them pass.
type delayed struct {
	due time.Time
	m   zab.Message
}

// sendDelay returns the delay of a message that this server sends.
func (f *Faults) sendDelay(m *zab.Message) time.Duration {
	switch m.Kind {
	case zab.Proposal:
		if len(m.Runs) > 0 {
			return f.Propose
		}
	case replica.TransactionRequest:
		return f.Propose
	case zab.Acknowledge:
		return f.Acknowledge
	default:
	}
	return 0
}

// receiveDelay returns the delay of a message that this server receives.
func (f *Faults) receiveDelay(m *zab.Message) time.Duration {
	if isAckOrCommit(m) {
		return f.Commit
	}
	return 0
}

// isAckOrCommit reports whether a message lets its receiver commit.
func isAckOrCommit(m *zab.Message) bool { return m.Kind == zab.Acknowledge || m.Kind == zab.Commit }

// delayQueue holds the delayed messages of one direction.
type delayQueue struct {
	mu    sync.Mutex
	links map[zab.LinkID][]delayed
	pass  func(zab.LinkID, []zab.Message)
}

// isKeepAlive reports whether a message only shows that its sender is alive. Such messages do not wait behind others, so
// that a delayed phase of the broadcast is not mistaken for a lost connection.
func isKeepAlive(m *zab.Message) bool {
	return m.Kind == zab.Ping || m.Kind == zab.Pong || m.Kind == zab.Arriving || m.Kind == replica.SessionTouch ||
		m.Kind == zab.ReadRequest || m.Kind == zab.ReadGrant // clients confirm a SessionTouch with these
}

// mayOvertake reports whether m is a proposal and the queue holds only commits. A proposal does not depend on them, and
// would get their delay if it waited.
func mayOvertake(m *zab.Message, queue []delayed) bool {
	return m.Kind == zab.Proposal && !slices.ContainsFunc(queue, func(d delayed) bool { return !isAckOrCommit(&d.m) })
}

// passOrDelay passes messages on, or keeps them if they must wait.
func (d *delayQueue) passOrDelay(id zab.LinkID, messages []zab.Message, delay func(*zab.Message) time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	var passed []zab.Message
	for _, m := range messages {
		queue, wait := d.links[id], delay(&m)
		if isKeepAlive(&m) || wait == 0 && (len(queue) == 0 || mayOvertake(&m, queue)) {
			passed = append(passed, m)
			continue
		}
		due := now.Add(wait)
		if len(queue) > 0 && queue[len(queue)-1].due.After(due) {
			due = queue[len(queue)-1].due
		}
		d.links[id] = append(queue, delayed{due, m})
	}
	if len(passed) > 0 {
		d.pass(id, passed)
	}
}

// deliverDue passes on messages whose delay is over. It returns the links with too many delayed messages.
func (d *delayQueue) deliverDue(now time.Time) (overflowed []zab.LinkID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, queue := range d.links {
		var due []zab.Message
		for len(queue) > 0 && !queue[0].due.After(now) {
			due, queue = append(due, queue[0].m), queue[1:]
		}
		d.links[id] = queue
		if len(queue) > delayedMax {
			overflowed = append(overflowed, id)
		}
		if len(queue) == 0 || len(queue) > delayedMax {
			delete(d.links, id)
		}
		if len(due) > 0 {
			d.pass(id, due)
		}
	}
	return overflowed
}

func (d *delayQueue) forget(id zab.LinkID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.links, id)
}

type (
	transport interface{ engine.Peers }
	loop      interface{ peer.Handler }
)

// Injector injects faults. The event loop uses it in place of the transport, and the transport uses it in place of the
// event loop.
type Injector struct {
	transport
	loop

	mu      sync.Mutex
	current Faults
	paused  atomic.Bool
	in, out delayQueue
	lossy   sync.Map // the links that have lost a message
	synced  sync.Map // by link: the last zxid of the follower's recovery; set once the leader has sent up_to_date
}

// New returns an injector in front of an event loop. SetTransport adds the transport.
func New(f Faults, h peer.Handler) *Injector {
	i := &Injector{loop: h, current: f}
	i.in = delayQueue{links: make(map[zab.LinkID][]delayed), pass: func(id zab.LinkID, m []zab.Message) {
		pointers := make([]*zab.Message, len(m))
		for k := range m {
			pointers[k] = &m[k]
		}
		h.OnMessages(id, pointers)
	}}
	i.out = delayQueue{links: make(map[zab.LinkID][]delayed),
		pass: func(id zab.LinkID, m []zab.Message) { i.transport.Send(id, m) }}
	return i
}

// SetTransport connects the injector to the transport. It must be called before anything is sent.
func (i *Injector) SetTransport(p engine.Peers) { i.transport = p }

// Current returns the current faults.
func (i *Injector) Current() Faults {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.current
}

// Set changes the faults.
func (i *Injector) Set(f Faults) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.current = f
}

// SuspendDelays suspends the delays until the returned function is called.
func (i *Injector) SuspendDelays() (resume func()) {
	i.paused.Store(true)
	return func() { i.paused.Store(false) }
}

// releaseEvery is the resolution of delays.
const releaseEvery = 10 * time.Millisecond

// Run passes on delayed messages until stop is closed.
func (i *Injector) Run(stop <-chan struct{}) {
	t := time.NewTicker(releaseEvery)
	defer t.Stop()
	for {
		select {
		case now := <-t.C:
			i.deliverDueMessages(now)
		case <-stop:
			return
		}
	}
}

// deliverDueMessages passes on messages whose delay is over, in both directions. It closes links with too many delayed
// messages, because a link must not lose messages and continue.
func (i *Injector) deliverDueMessages(now time.Time) {
	for _, id := range append(i.out.deliverDue(now), i.in.deliverDue(now)...) {
		i.transport.CloseLink(id)
	}
}

// SendElection implements engine.Peers.
func (i *Injector) SendElection(to zxid.ServerID, m *election.Message) {
	if !i.Current().Drop {
		i.transport.SendElection(to, m)
	}
}

// Send implements engine.Peers.
func (i *Injector) Send(id zab.LinkID, m []zab.Message) {
	if f := i.Current(); !i.checkLinkLoss(id, f) {
		i.out.passOrDelay(id, m, i.delayOnlyAfterCatchUp(id, f.sendDelay))
	}
}

// delayOnlyAfterCatchUp wraps a function that computes delays, so that the messages with which a follower catches up on this
// link are not delayed. The returned function must see every message of the link, to notice when the recovery ends.
func (i *Injector) delayOnlyAfterCatchUp(id zab.LinkID, delay func(*zab.Message) time.Duration) func(*zab.Message) time.Duration {
	return func(m *zab.Message) time.Duration {
		if m.Kind == zab.UpToDate {
			i.synced.Store(id, m.Zxid)
		}
		end, synced := i.catchUpEnd(id)
		if !synced || i.paused.Load() || isAckOrCommit(m) && m.Zxid <= end {
			return 0
		}
		return delay(m)
	}
}

func (i *Injector) catchUpEnd(id zab.LinkID) (end zxid.Zxid, known bool) {
	value, _ := i.synced.Load(id)
	end, known = value.(zxid.Zxid)
	return end, known
}

// checkLinkLoss reports whether a link's messages must be dropped. A link must not continue after it has lost messages, so this
// method closes such a link once the fault is turned off.
func (i *Injector) checkLinkLoss(id zab.LinkID, f Faults) bool {
	if f.Drop {
		i.lossy.Store(id, true)
		return true
	}
	_, lossy := i.lossy.Load(id)
	if lossy {
		i.transport.CloseLink(id)
	}
	return lossy
}

// SendNow implements engine.Peers.
func (i *Injector) SendNow(id zab.LinkID, m []zab.Message) { i.Send(id, m) }

// ElectionMessage implements peer.Handler.
func (i *Injector) ElectionMessage(m *election.Message) {
	if !i.Current().Drop {
		i.loop.ElectionMessage(m)
	}
}

// OnMessages implements peer.Handler.
func (i *Injector) OnMessages(id zab.LinkID, messages []*zab.Message) {
	f := i.Current()
	if i.checkLinkLoss(id, f) {
		return
	}
	delay := i.delayOnlyAfterCatchUp(id, f.receiveDelay)
	for _, m := range messages {
		parts := []zab.Message{*m}
		end, synced := i.catchUpEnd(id)
		if f.Commit > 0 && synced && (m.Kind == zab.Ping || m.Kind == zab.Proposal) && m.Commit > end {
			// Split off the commit that the message carries, and delay it as a message of its own.
			parts[0].Commit = end
			parts = append(parts, zab.Message{Kind: zab.Commit, Epoch: m.Epoch, Zxid: m.Commit})
		}
		i.in.passOrDelay(id, parts, delay)
	}
}

// LinkDown implements peer.Handler.
func (i *Injector) LinkDown(id zab.LinkID, why error) {
	i.lossy.Delete(id)
	i.synced.Delete(id)
	i.in.forget(id)
	i.out.forget(id)
	i.loop.LinkDown(id, why)
}
