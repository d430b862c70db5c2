package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Operators copy the disks of a running cluster, and start the copies on other machines as a staging cluster. Whatever
// becomes of the copies, the originals must not notice them (rule settings-lead-to-a-cluster). The checker ignores the copies,
// which have a history of their own.

// copyHost is the prefix of the host names of copies.
const copyHost = "copy"

// startClusterOnCopiedDisks copies the disk of one member, or of all. The copies get a node table with other addresses for all
// members, and start at once or some seconds apart. In some runs they behave like Kubernetes pods, or have anyHost in
// their own rows of the table.
func (w *World) startClusterOnCopiedDisks(chosen *server, r *rand.Rand) {
	cfg := w.newestCommittedConfig()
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
	arePods := r.IntN(3) == 0
	haveAnyHost := !arePods && r.IntN(2) == 0
	for _, original := range members {
		if original.damaged || onlyOne && original != chosen {
			continue
		}
		c := w.addMachineOnDiskCopy(original, staging, r)
		c.isPod = arePods
		if haveAnyHost {
			c.table = staging.withHost(c.id, anyHost)
		}
		w.sched.after(r.Int64N(apartUs), c.startDiskClone)
		w.sched.after(apartUs+r.Int64N(20_000_000), c.endDiskClone)
	}
}

// stagingTable returns a node table of the members, in which the servers in copied have the addresses of their copies.
func (w *World) stagingTable(members []*server, copied ...*server) table {
	t := w.tableOf(members)
	for _, s := range copied {
		row := s.defaultRow()
		row.Host = fmt.Sprint(copyHost, s.id)
		t.row(s.id).Address = row.String()
	}
	return t
}

// addMachineOnDiskCopy returns a machine with a snapshot of a server's volume, which is not started yet.
func (w *World) addMachineOnDiskCopy(original *server, t table, r *rand.Rand) *server {
	w.outsidersStarted++
	c := &server{
		w:         w,
		id:        original.id,
		outsider:  w.outsidersStarted,
		isCopy:    true,
		fs:        original.fs.CloneAfterPowerCut(r),
		secrets:   r,
		clockRate: 1,
		table:     t,
	}
	c.fs.SetCapacity(1 << 40)
	w.copies = append(w.copies, c)
	return c
}

// startDiskClone starts a copy, unless it was ended before.
func (s *server) startDiskClone() {
	if !s.gone {
		s.w.trace("a copy of server %d starts", s.id)
		s.start()
	}
}

// endDiskClone ends a copy for good.
func (s *server) endDiskClone() {
	if s.gone {
		return
	}
	s.gone = true
	s.stop()
	s.w.network.onCrash(s)
	s.w.copies = slices.DeleteFunc(s.w.copies, func(c *server) bool { return c == s })
}

// onDiskCloneFailed ends a copy that cannot go on. If the cluster has refused the copy, the error must say how to make a
// staging cluster.
func (s *server) onDiskCloneFailed(err error) {
	s.w.trace("the copy of server %d ends: %v", s.id, err)
	if errors.Is(err, datadir.ErrRefused) && !strings.Contains(err.Error(), "staging") {
		s.w.fail("the copy of server %d does not say what to do instead: %v", s.id, err)
	}
	s.endDiskClone()
}

// diskCloneOf returns the copy that has this server number, or nil if there is none.
func (w *World) diskCloneOf(id zxid.ServerID) *server {
	for _, c := range w.copies {
		if c.id == id {
			return c
		}
	}
	return nil
}

// checkPeerIsNotDiskCopy is called when s has accepted another server's handshake. It checks that s has not let a copy into the
// original cluster.
func (s *server) checkPeerIsNotDiskCopy(other *server) {
	switch {
	case s.outsider != 0 || !other.isCopy:
	case other.row().Host == s.w.servers[other.id-1].row().Host:
		s.w.fail("server %d accepts a clone of server %d (the-address-decides)", s.id, other.id)
	default:
		s.w.fail("server %d accepts a copy of server %d (settings-lead-to-a-cluster)", s.id, other.id)
	}
}

// maybeRunCloneBriefly runs a copy of a member with that member's own settings, in some runs (rule the-address-decides). The
// cluster is quiet, so the copy lacks nothing. All servers must be connected to the original. A server that is not
// connected to it could not tell the clone from an original that has moved to another machine.
func (w *World) maybeRunCloneBriefly(r *rand.Rand) {
	original := w.servers[r.IntN(len(w.servers))]
	if r.IntN(3) > 0 || len(w.copies) > 0 || w.newestCommittedConfig().Member(original.id) == nil {
		return
	}
	for _, s := range w.servers {
		if s != original && !s.transport.IsConnected(original.id) {
			return
		}
	}
	clone := w.addMachineOnDiskCopy(original, original.table, r)
	clone.joins = original.joins
	clone.startDiskClone()
	w.run(1_000_000)
	clone.endDiskClone()
}
