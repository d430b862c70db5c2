package roster

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A clone of a machine sends the same number and data directory in its hello as the original. Only dialling the
// member's address tells them apart (rule the-address-decides). A run is one start of a server; see NewRunID.

// duplicateProcess is a run that was refused, because another run of its data directory was connected.
type duplicateProcess struct {
	number uint64
	// confirmed is set once another run has answered at the member's address. Until then, the existing connection may
	// be a stale one from a run that has ended.
	confirmed bool
}

// DuplicateProcessError refuses a run of a data directory from which another run is connected.
type DuplicateProcessError struct {
	Server zxid.ServerID
	// Redial is set if the member's address must be dialled again, which shows who runs there.
	Redial bool
}

func (e *DuplicateProcessError) Error() string {
	return fmt.Sprintf("server %d is already connected, from the same data directory or a copy of it; if it has moved, stop it on "+
		"the old host, and restart it on the new one; a staging cluster needs a node table without any address of this cluster", e.Server)
}

// rejectDuplicateProcess keeps a run from replacing the connected run of the same data directory, unless the new run answers at
// the member's address. With the same exception, a run that is confirmed to be a second one is refused even while no
// other run is connected. Without that rule, it would take over when the original restarts.
func (c *incomingPeer) rejectDuplicateProcess() error {
	if !c.record.relation.isMember() || c.directory == nil || c.runsAtAddress {
		return nil
	}
	if slices.Contains(c.directory.secondRuns, duplicateProcess{number: c.Run, confirmed: true}) {
		return &DuplicateProcessError{Server: c.Server}
	}
	if c.Present == c.Incarnation && c.Run != c.directory.current {
		return &DuplicateProcessError{Server: c.Server, Redial: true}
	}
	return nil
}

// noteDuplicateProcess remembers a run that rejectDuplicateProcess has refused.
func (d *dataDirInfo) noteDuplicateProcess(run uint64) {
	if !slices.ContainsFunc(d.secondRuns, func(second duplicateProcess) bool { return second.number == run }) {
		d.secondRuns = appendLimited(d.secondRuns, duplicateProcess{number: run}, runsMax)
	}
}

// noteCurrentProcess remembers the run that was accepted.
func (d *dataDirInfo) noteCurrentProcess(c *incomingPeer) {
	d.current = c.Run
	d.secondRuns = slices.DeleteFunc(d.secondRuns, func(second duplicateProcess) bool { return second.number == c.Run })
	if c.answersAtAddress {
		for i := range d.secondRuns {
			d.secondRuns[i].confirmed = true
		}
	}
}
