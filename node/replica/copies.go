package replica

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A data directory that was replaced by an older copy has forgotten promises and records on which a majority may rest
// (rule copies-do-not-vote). Two numbers of a directory only grow: its runs, and its progress. The other servers remember them while
// they run. They do not store them, because then a cluster could not start from copies of all its disks.

// runBits is the size of the random part of a run number.
const runBits = 20

// RunNumber returns the number of a server's run. The data directory counts its runs, and the random part
// distinguishes runs of two copies of one directory.
func RunNumber(boot, random uint64) uint64 { return boot<<runBits | random&(1<<runBits-1) }

// Progress returns how far a data directory has got; never 0. A log loses records only to a leader whose epoch is higher than
// theirs, and after the promise of that epoch is durable. So the higher of the last record and the promise never decreases.
func Progress(accepted zxid.Epoch, last zxid.Zxid) zxid.Zxid {
	return max(last, zxid.New(accepted, 0), 1)
}

// witnessed is what this server remembers of another one's data directory.
type witnessed struct {
	incarnation zab.Incarnation
	latest      uint64    // the newest run that has answered at the server's address
	accepted    []uint64  // the last runs
	progress    zxid.Zxid // that it has reported as durable
}

// directoriesMax limits the data directories that are remembered for one server number. Votes belong to directories, so a server
// that starts with another one must not erase what is known of the one that has the vote, or is about to get it.
const directoriesMax = 4

// directory returns what is known of a server's data directory, or nil. inc is zero for the one that was accepted last.
func (g *Greeter) directory(id zxid.ServerID, inc zab.Incarnation) *witnessed {
	for _, w := range slices.Backward(g.witnessed[id]) {
		if w.incarnation == inc || inc == (zab.Incarnation{}) {
			return w
		}
	}
	return nil
}

// noteDirectory makes a data directory the last accepted one of its server. If there are too many, it forgets the oldest that
// has no vote.
func (g *Greeter) noteDirectory(id zxid.ServerID, inc zab.Incarnation) *witnessed {
	known := g.witnessed[id]
	w := &witnessed{incarnation: inc}
	if i := slices.IndexFunc(known, func(o *witnessed) bool { return o.incarnation == inc }); i >= 0 {
		w = known[i]
		known = slices.Delete(known, i, i+1)
	}
	if len(known) == directoriesMax {
		i := slices.IndexFunc(known, func(o *witnessed) bool { return o.incarnation != g.bound(id) })
		known = slices.Delete(known, i, i+1)
	}
	put(&g.witnessed, id, append(known, w))
	return w
}

// runsMax limits witnessed.accepted. There is more than one only while a copy runs beside its original.
const runsMax = 8

// OlderCopyError refuses a member whose data directory was replaced by an older copy.
type OlderCopyError struct {
	Server zxid.ServerID
	// It had reported Had as durable, but has started with Has. Both are 0 if it only lacks runs.
	Had, Has zxid.Zxid
}

func (e *OlderCopyError) Error() string {
	if e.Had == 0 {
		return olderCopy(e.Server) + ": the server has run with a newer one"
	}
	return fmt.Sprintf("%s: the server had acknowledged %s, but has started with %s", olderCopy(e.Server), e.Had, e.Has)
}

// olderCopy is part of the protocol: the refused server looks for these words, which version 0.3.0 sends too.
func olderCopy(id zxid.ServerID) string {
	return fmt.Sprintf("the data directory of server %d was replaced by an older copy", id)
}

// RefusedAsCopy reports whether a server of this one's cluster has refused it with an OlderCopyError.
func (g *Greeter) RefusedAsCopy(cluster [16]byte, refusal error) bool {
	return (cluster == g.cluster || g.cluster == [16]byte{}) && strings.Contains(refusal.Error(), olderCopy(g.Self))
}

// checkCopy refuses a new run of a voter that begins before the end of an earlier one.
func (g *Greeter) checkCopy(in *Introduction) error {
	w := g.directory(in.Server, in.Incarnation)
	if in.Run == 0 || w == nil || w.incarnation != in.Incarnation || g.bound(in.Server) != in.Incarnation || g.voter(in.Server) == nil {
		return nil
	}
	if in.Progress != 0 && in.Progress < w.progress && !slices.Contains(w.accepted, in.Run) {
		return &OlderCopyError{Server: in.Server, Had: w.progress, Has: in.Progress}
	}
	latest := w.latest
	if in.Run != latest && in.Run>>runBits <= latest>>runBits {
		return &OlderCopyError{Server: in.Server}
	}
	return nil
}

// noteRun remembers a server that was accepted. Only a run that answers where the server belongs outdates earlier ones: any other
// may be a copy that was started beside the original.
func (g *Greeter) noteRun(in *Introduction) {
	w := g.noteDirectory(in.Server, in.Incarnation)
	if !slices.Contains(w.accepted, in.Run) {
		w.accepted = append(w.accepted[max(0, len(w.accepted)+1-runsMax):], in.Run)
	}
	if addresses := g.addresses(in.Server); in.Dialled && (len(addresses) == 0 || slices.Contains(addresses, in.Address)) {
		w.latest = in.Run
	}
	// Only the epoch: the counter includes the records of a torn write, which the next run no longer knows of.
	w.progress = max(w.progress, Progress(in.Progress.Epoch(), 0))
}

// Witness notes what a server has reported as durable. inc is zero for the data directory that was accepted last.
func (g *Greeter) Witness(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	if w := g.directory(id, inc); w != nil {
		w.progress = max(w.progress, progress)
	}
}

// Reported returns the progress of its sender that a message proves; 0 for none.
func Reported(m *zab.Message) zxid.Zxid {
	switch m.Kind { //nolint:exhaustive // the others say nothing about a disk, or nothing new
	case zab.Acknowledge:
		return m.Zxid
	case zab.NewEpoch, zab.AckEpoch:
		return Progress(m.Epoch, 0)
	}
	return 0
}
