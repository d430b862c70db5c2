package roster

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A data directory that was replaced by an older copy has forgotten promises and records on which a majority may depend
// (rule copies-do-not-vote). Two numbers of a data directory only ever grow: how often it was started, and its
// Progress. So a decrease reveals a copy. The other servers remember these numbers only in memory. If they stored them,
// a cluster could not start from copies of all its disks.

// runBits is the size of the random part of a run number.
const runBits = 20

// NewRunID returns the number of a server's run. The data directory counts its runs, and the random part distinguishes
// runs of two copies of one directory.
func NewRunID(boot, random uint64) uint64 { return boot<<runBits | random&(1<<runBits-1) }

// bootCountOf extracts from a run number how often the data directory had been started.
func bootCountOf(run uint64) uint64 { return run >> runBits }

// DurableProgress returns how far a data directory has got: the higher of its last record and the start of the epoch that it
// has promised to follow. It is never 0, and never decreases. A log loses records only to a leader of a higher epoch
// than theirs, and only after the promise of that epoch is durable.
func DurableProgress(accepted zxid.Epoch, last zxid.Zxid) zxid.Zxid {
	return max(last, zxid.New(accepted, 0), 1)
}

// ProgressFromMessage returns the Progress that a message proves its sender to have; 0 for none.
func ProgressFromMessage(m *zab.Message) zxid.Zxid {
	switch m.Kind {
	case zab.Acknowledge:
		return m.Zxid
	case zab.NewEpoch, zab.AckEpoch:
		return DurableProgress(m.Epoch, 0)
	default: // the others say nothing about a disk, or nothing new
		return 0
	}
}

// dataDirInfo is what this server remembers of another one's data directory.
type dataDirInfo struct {
	incarnation zab.Incarnation
	runs        []uint64  // the last runs that were accepted
	progress    zxid.Zxid // the highest progress that it has reported as durable, from any address
	unproven    bool      // it was accepted as a non-member with neither permission nor data of this cluster

	// answeredRun is the run that has answered at answeredAt. Both are kept because this server, if it lags, learns
	// only later whether answeredAt is the member's address.
	answeredRun uint64
	answeredAt  string

	current    uint64 // the run that was accepted last
	secondRuns []duplicateProcess
}

const (
	// directoriesMax limits the data directories that are remembered for one server number. It is more than one because
	// votes belong to data directories. A server that starts with another directory must not erase what is known about
	// the one that has the vote, or is about to get it.
	directoriesMax = 4
	// runsMax limits each list of runs. More than one is in use only while a copy runs at the same time as its original.
	runsMax = 8
)

// dataDir returns what is known of a data directory, or nil.
func (s *server) dataDir(inc zab.Incarnation) *dataDirInfo {
	for _, dir := range s.directories {
		if dir.incarnation == inc {
			return dir
		}
	}
	return nil
}

// setCurrentDataDir makes a data directory the last accepted one of its server. If there are too many, it drops the oldest
// that has no vote.
func (s *server) setCurrentDataDir(inc zab.Incarnation) *dataDirInfo {
	noted := s.dataDir(inc)
	if noted == nil {
		noted = &dataDirInfo{incarnation: inc}
	}
	others := slices.DeleteFunc(s.directories, func(dir *dataDirInfo) bool { return dir == noted })
	if len(others) == directoriesMax {
		i := slices.IndexFunc(others, func(dir *dataDirInfo) bool { return dir.incarnation != s.votingIncarnation() })
		others = slices.Delete(others, i, i+1)
	}
	s.directories = append(others, noted)
	return noted
}

// noteAccepted remembers a server that was accepted. The GuestPass is nil for a member.
func (s *server) noteAccepted(c *incomingPeer, pass *GuestPass) {
	dir := s.setCurrentDataDir(c.Incarnation)
	if pass != nil {
		dir.unproven = c.hasNoData() && pass.Incarnation != c.Incarnation
	}
	if s.replaced.directory == c.Incarnation {
		s.replaced = replacedMachine{}
	}
	if !c.Dialled && !c.Follows {
		s.heartbeatDirectory = c.Incarnation
	}
	if !slices.Contains(dir.runs, c.Run) {
		dir.runs = appendLimited(dir.runs, c.Run, runsMax)
	}
	if c.answersAtAddress || c.Address != "" && c.holder == 0 {
		dir.answeredRun = c.Run
		dir.answeredAt = c.Address
	}
	dir.noteCurrentProcess(c)
	// Use only the epoch of the reported progress. Its counter may include records of a torn write, which the server's
	// next run no longer has.
	dir.progress = max(dir.progress, DurableProgress(c.Progress.Epoch(), 0))
}

// NoteDurableProgress notes what a server has reported as durable. inc is zero for a heartbeat, which comes from the data directory
// that was accepted last on server_port.
func (r *Roster) NoteDurableProgress(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	s := r.find(id)
	if dir := s.dataDir(cmp.Or(inc, s.heartbeatDirectory)); dir != nil {
		dir.progress = max(dir.progress, progress)
	}
}

// rejectStaleDataDir refuses a voter whose data directory has fewer records, or has been started fewer times, than before.
// The caller's number of starts is compared only with that of a run that has answered at the member's address. Any
// other run may belong to a copy that was started while the original was still running.
func (r *Roster) rejectStaleDataDir(c *incomingPeer) error {
	if r.voter(c.Server) == nil || c.hasNewDataDir() {
		return nil // it has no vote
	}
	dir := c.directory
	if dir == nil || c.Run == 0 {
		return nil // there is nothing to compare
	}
	// Check only a new run. A run that was accepted before may have written its hello before it reported further
	// progress.
	if c.Progress < dir.progress && !slices.Contains(dir.runs, c.Run) {
		return &OlderCopyError{Server: c.Server, Had: dir.progress, Has: c.Progress}
	}
	if c.Run != c.holder && bootCountOf(c.Run) <= bootCountOf(c.holder) {
		return &OlderCopyError{Server: c.Server}
	}
	return nil
}

// WasRefusedAsStaleCopy reports whether a server of the same cluster has refused this server with an OlderCopyError.
func (r *Roster) WasRefusedAsStaleCopy(cluster [16]byte, err error) bool {
	if r.cluster != noCluster && cluster != r.cluster {
		return false
	}
	return refusal.CodeFor(err, uint32(r.opt.Self)) == refusal.OlderCopy
}
