package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/storage/datadir"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Operators copy the disks of a running cluster, and start the copies on other machines as a staging cluster. Whatever
// becomes of the copies, the originals must not notice them (rule copies-harm-no-original). The checker ignores the copies,
// which have a history of their own.

// copyHost begins the host names of copies.
const copyHost = "copy"

// startStaging copies the disk of one member, or of all. The copies get a node table with other addresses for all members, and
// start at once or some seconds apart.
func (w *World) startStaging(chosen *server, r *rand.Rand) {
	cfg := w.newestMembers()
	if cfg == nil || len(cfg.Members) < 2 || len(w.copies) > 0 {
		return
	}
	var members []*server
	for _, m := range cfg.Members {
		members = append(members, w.servers[m.ID-1])
	}
	staging := w.stagingTable(members, members...)
	onlyOne := r.IntN(3) == 0
	apartUs := []int64{1, 3_000_000}[r.IntN(2)]
	for _, original := range members {
		if original.damaged || onlyOne && original != chosen {
			continue
		}
		c := w.copyDisk(original, staging, r)
		w.sched.after(r.Int64N(apartUs), c.startCopy)
		w.sched.after(apartUs+r.Int64N(20_000_000), c.endCopy)
	}
}

// stagingTable returns the table of the members, in which some have the addresses of their copies.
func (w *World) stagingTable(members []*server, copied ...*server) table {
	t := w.tableOf(members)
	for _, s := range copied {
		row := s.defaultRow()
		row.Host = fmt.Sprint(copyHost, s.id)
		t.row(s.id).Address = row.String()
	}
	return t
}

// copyDisk returns a machine with a snapshot of a server's volume, which is not started yet.
func (w *World) copyDisk(original *server, t table, r *rand.Rand) *server {
	w.outsidersStarted++
	c := &server{w: w, id: original.id, outsider: w.outsidersStarted, isCopy: true, fs: original.fs.Crash(r), secrets: r,
		clockRate: 1, table: t}
	c.fs.SetCapacity(1 << 40)
	w.copies = append(w.copies, c)
	return c
}

// startCopy starts a copy, unless it was ended before.
func (s *server) startCopy() {
	if !s.gone {
		s.w.trace("a copy of server %d starts", s.id)
		s.start()
	}
}

// endCopy ends a copy for good.
func (s *server) endCopy() {
	if s.gone {
		return
	}
	s.gone = true
	s.stop()
	s.w.network.crashed(s)
	s.w.copies = slices.DeleteFunc(s.w.copies, func(c *server) bool { return c == s })
}

// copyFailed ends a copy that cannot go on. One that was refused must say how to make a staging cluster.
func (s *server) copyFailed(err error) {
	s.w.trace("the copy of server %d ends: %v", s.id, err)
	if errors.Is(err, datadir.ErrRefused) && !strings.Contains(err.Error(), "staging") {
		s.w.fail("the copy of server %d does not say what to do instead: %v", s.id, err)
	}
	s.endCopy()
}

// copyAt returns the copy that has a server's number; nil for none.
func (w *World) copyAt(id zxid.ServerID) *server {
	for _, c := range w.copies {
		if c.id == id {
			return c
		}
	}
	return nil
}

// copyActsFor reports whether what the others know about a server may be true of its copy instead.
func (w *World) copyActsFor(id zxid.ServerID) bool { return w.servers[id-1].passesForMoved }

// errGuestCopy keeps the copy of a guest out of the run. It has no vote, and no address at which its original could be found.
// The same goes for the copy of an empty directory, which is to the members what an empty server of another cluster is.
var errGuestCopy = errors.New("the copy of a guest is not simulated")

// checkAccepted checks that s may accept the hello of another machine.
func (s *server) checkAccepted(other *server) error {
	if s.isCopy || !other.isCopy || s.w.copyActsFor(other.id) {
		return nil
	}
	empty := other.disk.Identity().ClusterID == [16]byte{}
	if s.outsider == 0 && !empty && s.hasMemberWithAddress(other.id) {
		s.w.fail("server %d accepts a copy of server %d (copies-harm-no-original)", s.id, other.id)
	}
	delete(s.transport.connected, other.id) // the copy has displaced its original, which connects again
	return errGuestCopy
}

// hasMemberWithAddress reports whether this server's configurations all have another one as a member with an address.
func (s *server) hasMemberWithAddress(id zxid.ServerID) bool {
	for _, cfg := range s.inForce {
		if m := cfg.Member(id); m == nil || m.Address == "" {
			return false
		}
	}
	return len(s.inForce) > 0
}
