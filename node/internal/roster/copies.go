package roster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A data directory that was replaced by an older copy has forgotten promises and records on which a majority may depend
// (rule copies-do-not-vote). Two numbers of a directory only grow: its runs, and its progress. The other servers remember
// them while they run. They do not store them, because then a cluster could not start from copies of all its disks.

// runBits is the size of the random part of a run number.
const runBits = 20

// RunNumber returns the number of a server's run. The data directory counts its runs, and the random part distinguishes
// runs of two copies of one directory.
func RunNumber(boot, random uint64) uint64 { return boot<<runBits | random&(1<<runBits-1) }

// bootOf returns how often a data directory had been started at a run.
func bootOf(run uint64) uint64 { return run >> runBits }

// Progress returns how far a data directory has got; never 0. A log loses records only to a leader whose epoch is higher
// than theirs, and after the promise of that epoch is durable. So the higher of the last record and the promise never
// decreases.
func Progress(accepted zxid.Epoch, last zxid.Zxid) zxid.Zxid {
	return max(last, zxid.New(accepted, 0), 1)
}

// Reported returns the progress of its sender that a message proves; 0 for none.
func Reported(m *zab.Message) zxid.Zxid {
	switch m.Kind {
	case zab.Acknowledge:
		return m.Zxid
	case zab.NewEpoch, zab.AckEpoch:
		return Progress(m.Epoch, 0)
	default: // the others say nothing about a disk, or nothing new
		return 0
	}
}

// directory is what this server remembers of another one's data directory.
type directory struct {
	incarnation zab.Incarnation
	latestRun   uint64    // the newest run that has answered at the server's address
	guestAt     string    // the address that it gave, if this server knew none for it then
	runs        []uint64  // the last runs that were accepted
	progress    zxid.Zxid // the highest progress that it has reported as durable, except in an awayRun
	unproven    bool      // it was accepted as a guest with neither permission nor data of this cluster

	current     uint64 // the run that was accepted last
	currentAway bool   // that run is an awayRun
	away        awayRun
	secondRuns  []secondRun // the last runs that have called while another one was connected
}

// awayRun is the last run that was accepted although it is not where its server belongs, and no node table has moved it. It
// may be a copy that was started while the original was down, so its progress never gets the original banned.
type awayRun struct {
	number   uint64
	address  string // of its server_port, as it says; "" if it gives none
	progress zxid.Zxid
}

// noteProgress notes what the current run has reported as durable.
func (d *directory) noteProgress(progress zxid.Zxid) {
	if d.currentAway {
		d.away.progress = max(d.away.progress, progress)
		return
	}
	d.progress = max(d.progress, progress)
}

// settleAway counts the progress of the run that was away, once that turns out to be where the server belongs.
func (d *directory) settleAway(s *server) {
	if !s.isAt(d.away.address, d.away.number) {
		return
	}
	d.progress = max(d.progress, d.away.progress)
	d.currentAway = false
	d.away = awayRun{}
}

const (
	// directoriesMax limits the data directories that are remembered for one server number. Votes belong to directories,
	// so a server that starts with another one must not erase what is known of the one that has the vote, or is about to
	// get it.
	directoriesMax = 4
	// runsMax limits each list of runs. More than one is in use only while a copy runs at the same time as its original.
	runsMax = 8
)

// directory returns what is known of a data directory, or nil.
func (s *server) directory(inc zab.Incarnation) *directory {
	for _, dir := range s.directories {
		if dir.incarnation == inc {
			return dir
		}
	}
	return nil
}

// noteDirectory makes a data directory the last accepted one of its server. If there are too many, it drops the oldest
// that has no vote.
func (s *server) noteDirectory(inc zab.Incarnation) *directory {
	noted := s.directory(inc)
	if noted == nil {
		noted = &directory{incarnation: inc}
	}
	others := slices.DeleteFunc(s.directories, func(dir *directory) bool { return dir == noted })
	if len(others) == directoriesMax {
		i := slices.IndexFunc(others, func(dir *directory) bool { return dir.incarnation != s.boundDirectory() })
		others = slices.Delete(others, i, i+1)
	}
	s.directories = append(others, noted)
	return noted
}

// noteRun remembers a server that was accepted. Only a run that answers where the server belongs outdates earlier ones: any
// other may be a copy that was started while the original runs.
func (s *server) noteRun(h *Hello, claimed *parsedLine) {
	dir := s.noteDirectory(h.Incarnation)
	if !h.Dialled && !h.Follows {
		s.heartbeatDirectory = h.Incarnation
	}
	if !slices.Contains(dir.runs, h.Run) {
		dir.runs = appendLimited(dir.runs, h.Run, runsMax)
	}
	if h.Dialled && s.belongsAt(h.Address) {
		dir.latestRun = h.Run
		dir.guestAt = ""
		if len(s.expected()) == 0 {
			dir.guestAt = claimed.dialable
		}
		dir.confirmSecondRuns(h.Run)
	}
	dir.current = h.Run
	dir.currentAway = s.isAway(h, claimed) && !s.movedByTable(h, claimed)
	if dir.currentAway {
		dir.away.number = h.Run
		dir.away.address = claimed.dialable
	}
	// Only the epoch: the counter includes the records of a torn write, which the next run no longer knows of.
	dir.noteProgress(Progress(h.Progress.Epoch(), 0))
}

// movedByTable reports whether an accepted member has its address from a node table, which is how operators move a server. What
// it acknowledges then counts against its old host, which would otherwise vote without those records.
func (s *server) movedByTable(h *Hello, claimed *parsedLine) bool {
	return s.relation.isMember() && h.TableText != "" && claimed.dialable != ""
}

// NoteDurable notes what a server has reported as durable. inc is zero for a heartbeat, which comes from the data directory
// that was accepted last on server_port.
func (r *Roster) NoteDurable(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	s := r.find(id)
	if dir := s.directory(cmp.Or(inc, s.heartbeatDirectory)); dir != nil {
		dir.noteProgress(progress)
	}
}

// checkOlderCopy refuses a new run of a voter that begins before the end of an earlier one.
func (r *Roster) checkOlderCopy(h *Hello, claimed *parsedLine) error {
	s := r.find(h.Server)
	if r.voter(h.Server) == nil || s.boundDirectory() != h.Incarnation {
		return nil // it has no vote
	}
	dir := s.directory(h.Incarnation)
	if dir == nil || h.Run == 0 {
		return nil // there is nothing to compare
	}
	dir.settleAway(s)
	lacks := func(progress zxid.Zxid) bool {
		return h.Progress != 0 && h.Progress < progress && !slices.Contains(dir.runs, h.Run)
	}
	if lacks(dir.progress) {
		return &OlderCopyError{Server: h.Server, Had: dir.progress, Has: h.Progress}
	}
	// A server that lags may take a new member for a guest, and so may have met its copy.
	metCopy := dir.guestAt != "" && !s.belongsAt(dir.guestAt)
	if h.Run != dir.latestRun && bootOf(h.Run) <= bootOf(dir.latestRun) && !metCopy {
		return &OlderCopyError{Server: h.Server}
	}
	if !lacks(dir.away.progress) {
		return nil
	}
	if claimed.dialable != "" && claimed.dialable == dir.away.address {
		return &OlderCopyError{Server: h.Server, Had: dir.away.progress, Has: h.Progress}
	}
	if !h.OwnServing && h.OwnProgress < dir.away.progress { // the two could elect a leader that lacks committed records
		return fmt.Errorf("a copy of server %d has acknowledged %s, which neither that server nor this one has; "+
			"waiting for a leader", h.Server, dir.away.progress)
	}
	return nil
}

// RefusedAsCopy reports whether a server of this one's cluster has refused it for good, with an OlderCopyError or as a second
// run. A hello has only the text of a refusal.
func (r *Roster) RefusedAsCopy(cluster [16]byte, refusal error) bool {
	if r.cluster != noCluster && cluster != r.cluster {
		return false
	}
	text := refusal.Error()
	return strings.Contains(text, olderCopy(r.opt.Self)) || strings.Contains(text, runningCopy(r.opt.Self))
}

// MayBan reports whether this server obeys the sender of an answer that refuses it for good. The sender must be where this
// server expects it. Any other one may be a copy, which takes its fellow copies for the originals.
func (r *Roster) MayBan(answer *Hello) bool {
	s := r.find(answer.Server)
	if len(s.expected()) == 0 {
		return s.relation.isMember()
	}
	return s.isAt(parseLine(answer.Row).dialable, answer.Run)
}
