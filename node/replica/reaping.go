package replica

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ReaperOptions says when the leader removes idle nodes. These are empty containers, and TTL nodes that were not changed for
// too long.
type ReaperOptions struct {
	Interval clock.Millis // the time between two scans of the tree; 0 disables reaping
	// PerMinute limits the removals in a minute, and spaces them evenly. With 0, they go as fast as the cluster commits them.
	PerMinute int
	// NeverUsedMs is the age at which containers that never had a child are removed; 0 keeps them.
	NeverUsedMs int64
}

// reaper is the leader's list of nodes to remove.
type reaper struct {
	nextScan clock.Millis // time of the next scan
	scan     tree.ReapScan
	idle     []string // the nodes that the last part of the scan has found due for removal
	pace     reapPace
	late     bool // the removals of the current or the last scan have outlasted the interval
	// queuedUpTo is the value of proposalQueue.taken at which the latest removal has left the queue.
	queuedUpTo int64
	// missed counts, for each guest (a server that follows without being a member), the consecutive scans during which
	// it was absent. The key is the path of the znode that holds its permission.
	missed map[string]int
	// membersChanged is set until this server, as leader, has looked for the permissions of guests that are members now.
	membersChanged bool
}

// inProgress reports whether a scan or its removals are in progress.
func (s *reaper) inProgress() bool { return s.scan.Running() || len(s.idle) > 0 }

// reapPace spaces the removals after a scan.
type reapPace struct {
	from clock.Millis
	done int64
}

// due reports whether the next removal may happen now.
func (p *reapPace) due(now clock.Millis, perMinute int) bool {
	return perMinute == 0 || p.done*60_000 <= int64(now-p.from)*int64(perMinute)
}

// reapExpiredZnodes proposes the removal of idle nodes, which are those that are due for removal. The tree checks each one again
// when it applies the removal, so a node that has got a child by then stays.
func (r *Replica) reapExpiredZnodes() {
	reaper := &r.reaper
	if r.opt.Reaping.Interval == 0 || r.expiry == nil || !r.core.CanPropose() {
		reaper.scan = tree.ReapScan{}
		reaper.idle = nil
		reaper.missed = nil
		reaper.late = false
		return
	}
	if reaper.membersChanged {
		reaper.membersChanged = false
		r.deleteGuestPermissionsOfMembers()
	}
	for range reapStepsMax {
		if !r.reapStep() {
			return
		}
	}
}

// reapStepsMax limits the work of one tick.
const reapStepsMax = 4

// reapStep proposes the removals of one step of the scan, and reports whether the next step is due at once.
func (r *Replica) reapStep() (more bool) {
	reaper := &r.reaper
	if len(reaper.idle) == 0 {
		r.scanForExpiredZnodes()
	}
	switch isOverdue := r.now > reaper.nextScan; {
	case isOverdue && len(reaper.idle) > 0:
		reaper.late = true
	case !isOverdue && !reaper.inProgress():
		reaper.late = false
	}
	// The queue has the removals of only one step, which bounds its memory, and the wait of the clients' writes behind them.
	// But clients can queue far more creates than that, so the removals get a share that grows with the applied creates.
	lags := r.opt.Reaping.PerMinute == 0 && reaper.scan.Lags(r.state.Tree)
	if r.order.taken < reaper.queuedUpTo && !lags {
		return false
	}
	for len(reaper.idle) > 0 && reaper.pace.due(r.now, r.opt.Reaping.PerMinute) && r.core.CanPropose() {
		r.proposeOrQueue(reapTransaction(reaper.idle[0]))
		reaper.idle = reaper.idle[1:]
		reaper.pace.done++
		reaper.queuedUpTo = r.order.taken + int64(len(r.order.waiting))
	}
	return lags && len(reaper.idle) == 0
}

// ReaperIsBehind reports whether this server leads, and needs longer than the interval to remove what a scan finds. It stays set until a
// scan has ended in time.
func (r *Replica) ReaperIsBehind() bool { return r.reaper.late }

// scanForExpiredZnodes continues the scan for nodes to remove, or begins a new scan, when that is due.
func (r *Replica) scanForExpiredZnodes() {
	options := &r.opt.Reaping
	reaper := &r.reaper
	begins := !reaper.scan.Running()
	if begins && r.now < reaper.nextScan {
		return
	}
	if !begins && !reaper.pace.due(r.now, options.PerMinute) {
		return
	}
	reaper.pace = reapPace{from: r.now}
	reaper.idle = reaper.scan.Step(r.state.Tree, r.wallMs, options.NeverUsedMs)
	if begins {
		reaper.nextScan = r.now + options.Interval
		reaper.idle = append(reaper.idle, r.ageAbsentGuests()...)
	}
}

// reapTransaction returns the transaction that removes an idle znode.
func reapTransaction(path string) []byte {
	// A guest's znode needs an ordinary delete, because it is a persistent node. Earlier versions created it in that
	// form.
	if strings.HasPrefix(path, roster.GuestPrefix) {
		request := wire.PathVersionRequest{Path: []byte(path), Version: -1}
		return superUserTxn(tree.OpDelete, request.Append(nil))
	}
	request := wire.PathRequest{Path: []byte(path)}
	return tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpReap, Body: request.Append(nil)})
}
