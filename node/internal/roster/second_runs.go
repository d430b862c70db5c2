package roster

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A clone of a machine sends the same number and data directory in its hello as the original. Only dialling the
// member's address tells them apart (rule the-address-decides). A run is one start of a server; see RunNumber.

// secondRun is a run that was refused, because another run of its data directory was connected.
type secondRun struct {
	number uint64
	// confirmed is set once another run has answered at the member's address. Until then, the existing connection may
	// be a stale one from a run that has ended.
	confirmed bool
}

// SecondRunError refuses a run of a data directory from which another run is connected.
type SecondRunError struct {
	Server zxid.ServerID
	// Redial is set if the member's address must be dialled again, which shows who runs there.
	Redial bool
}

func (e *SecondRunError) Error() string {
	return fmt.Sprintf("server %d is already connected, from the same data directory or a copy of it; if it has moved, stop it on "+
		"the old host, and restart it on the new one; a staging cluster needs a node table without any address of this cluster", e.Server)
}

// checkSecondRun keeps a run from replacing the connected run of the same data directory, unless the new run answers at
// the member's address. With the same exception, a run that is confirmed to be a second one is refused even while no
// other run is connected. Without that rule, it would take over when the original restarts.
func (c *caller) checkSecondRun() error {
	if !c.record.relation.isMember() || c.directory == nil || c.runsAtAddress {
		return nil
	}
	if slices.Contains(c.directory.secondRuns, secondRun{number: c.Run, confirmed: true}) {
		return &SecondRunError{Server: c.Server}
	}
	if c.Present == c.Incarnation && c.Run != c.directory.current {
		return &SecondRunError{Server: c.Server, Redial: true}
	}
	return nil
}

// noteSecondRun remembers a run that checkSecondRun has refused.
func (d *directory) noteSecondRun(run uint64) {
	if !slices.ContainsFunc(d.secondRuns, func(second secondRun) bool { return second.number == run }) {
		d.secondRuns = appendLimited(d.secondRuns, secondRun{number: run}, runsMax)
	}
}

// noteCurrentRun remembers the run that was accepted.
func (d *directory) noteCurrentRun(c *caller) {
	d.current = c.Run
	d.secondRuns = slices.DeleteFunc(d.secondRuns, func(second secondRun) bool { return second.number == c.Run })
	if c.answersAtAddress {
		for i := range d.secondRuns {
			d.secondRuns[i].confirmed = true
		}
	}
}
