package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// quietServers returns a cluster of three in which nothing is written, so that copies of its disks are not behind.
func quietServers(seed uint64) *World {
	w := threeServers(seed)
	for _, c := range w.clients {
		c.stopped = true
	}
	w.run(25_000_000) // until their sessions have expired
	return w
}

// restartInTurn restarts each server, which stays down for a while.
func (w *World) restartInTurn(t *testing.T) {
	t.Helper()
	for _, s := range w.servers {
		w.killWithoutRestart(s)
		w.run(2_000_000)
		s.start()
		w.await(t, "all servers serve", w.allServe)
	}
}

func (w *World) allServe() bool {
	return !slices.ContainsFunc(w.servers, func(s *server) bool { return !s.serving() })
}

func (w *World) aFollower() *server {
	return w.servers[slices.IndexFunc(w.servers, func(s *server) bool { return !s.core().IsLeader() })]
}

func TestCopiesBecomeASeparateCluster(t *testing.T) {
	t.Parallel()
	for _, w := range []*World{quietServers(1), threeServers(2)} {
		staging := w.stagingTable(w.servers, w.servers...)
		for _, s := range w.servers {
			w.addMachineOnDiskCopy(s, staging, w.randomStream(84)).startDiskClone()
			w.run(1_000_000)
		}
		require.Len(t, w.copies, 3)
		w.await(t, "the copies serve", w.copies[0].serving)
		w.restartInTurn(t)
	}
}

// Two copies have a leader and a newer epoch when the first original starts. Their node table makes them look for the third.
func TestOriginalsStartBesideAStagingCluster(t *testing.T) {
	t.Parallel()
	w := quietServers(3)
	staging := w.stagingTable(w.servers, w.servers...)
	for _, s := range w.servers {
		w.killWithoutRestart(s)
	}
	for _, s := range w.servers[:2] {
		w.addMachineOnDiskCopy(s, staging, w.randomStream(84)).startDiskClone()
	}
	w.await(t, "the copies serve", w.copies[0].serving)
	for _, s := range slices.Backward(w.servers) {
		s.start()
		w.run(3_000_000)
	}
	w.await(t, "the originals serve", w.allServe)
	w.restartInTurn(t)
}

func TestCopiedPodDoesNotReplaceItsOriginal(t *testing.T) {
	t.Parallel()
	w := threeServers(4)
	original := w.aFollower()
	w.killWithoutRestart(original)
	c := w.addMachineOnDiskCopy(original, w.stagingTable(w.servers, w.servers...), w.randomStream(84))
	c.isPod = true
	c.startDiskClone()
	w.run(7_000_000)
	require.NoError(t, w.err)
	require.Contains(t, c.engine.RoleReason(), "zabkeeper node replace")
	original.start()
	w.await(t, "all servers serve", w.allServe)
}

// Releases before 0.8.0 call the stored addresses, whatever their node table says.
func TestCopyThatCallsDoesNotReplaceItsOriginal(t *testing.T) {
	t.Parallel()
	w := threeServers(4)
	original := w.aFollower()
	w.killWithoutRestart(original)
	c := w.addMachineOnDiskCopy(original, w.stagingTable(w.servers, w.servers...), w.randomStream(84))
	c.startDiskClone()
	w.run(1_000_000)
	for _, s := range w.servers {
		if s != original {
			require.False(t, s.transport.handshakeIfNeeded(c, s.row().ElectionAddress()))
		}
	}
	require.False(t, c.gone)
	original.start()
	w.await(t, "all servers serve", w.allServe)
}

// Each node table is right only about its own server, so each server refuses the first call of the others.
func TestMembersWithOutdatedTablesFindEachOther(t *testing.T) {
	t.Parallel()
	w := threeServers(11)
	for _, s := range w.servers {
		w.killWithoutRestart(s)
	}
	for _, s := range w.servers {
		for _, other := range w.servers {
			if other != s {
				s.table = s.table.withHost(other.id, "former-"+s.row().Host)
			}
		}
		s.start()
	}
	w.await(t, "all servers serve", w.allServe)
}

func TestMovedServerLearnsItsNewHost(t *testing.T) {
	t.Parallel()
	w := threeServers(9)
	w.moveServer(w.aFollower(), true, w.randomStream(84))
	report(t, Result{Err: w.err, Trace: w.lines})
}

// The first server of a cluster that moves as a whole does not call the others. They find it in their edited files.
func TestMembersFindAServerInTheirFiles(t *testing.T) {
	t.Parallel()
	w := threeServers(10)
	first := w.aFollower()
	w.killWithoutRestart(first)
	w.lostAddress = first.row().ElectionAddress()
	edited := w.stagingTable(w.servers, w.servers...).withHost(first.id, "new")
	for _, s := range w.servers {
		s.rewritten = edited
	}
	first.start()
	w.await(t, "the moved server serves", first.serving)
}

// A cloned machine keeps the node table, and so claims its original's address.
func TestCloneDoesNotDisplaceItsOriginal(t *testing.T) {
	t.Parallel()
	w := quietServers(5)
	w.addMachineOnDiskCopy(w.servers[0], w.servers[0].table, w.randomStream(84)).startDiskClone()
	w.run(2_000_000)
	w.restartInTurn(t)
}

// The others have not been restarted, and have no file that says where the server has gone.
func TestMovedServerServesAtOnce(t *testing.T) {
	t.Parallel()
	w := threeServers(6)
	moved := w.servers[2]
	row := moved.row()
	w.lostAddress = row.ElectionAddress()
	row.Host += "-new"
	edited := slices.Clone(moved.table)
	edited.row(moved.id).Address = row.String()
	for _, s := range slices.Backward(w.servers) {
		w.restartWithTable(s, edited, w.randomStream(84))
		w.await(t, "all servers serve", w.allServe)
	}
	w.await(t, "the members follow the table", func() bool { return sameMembers(w.newestCommittedConfig().Members, edited) })
}

// The old host starts before the others have the new table.
func TestOldHostDoesNotDisplaceAMovedServer(t *testing.T) {
	t.Parallel()
	w := threeServers(8)
	moved := w.aFollower()
	w.killWithoutRestart(moved)
	oldHost := w.addMachineOnDiskCopy(moved, moved.table, w.randomStream(84))
	row := moved.row()
	w.lostAddress = row.ElectionAddress()
	row.Host += "-new"
	moved.table = slices.Clone(moved.table)
	moved.table.row(moved.id).Address = row.String()
	moved.start()
	w.await(t, "the moved server serves", moved.serving)
	movedAt := moved.state.Applied()
	w.await(t, "the moved server gets ahead", func() bool { return moved.state.Applied() > movedAt+5 })
	w.run(1_000_000) // for its heartbeats

	oldHost.startDiskClone()
	w.await(t, "the old host stops", func() bool { return oldHost.gone })
	require.False(t, oldHost.canStart())
	w.await(t, "all servers serve", w.allServe)
}

// The leader is the next to move, so the new table has an address for it that it does not know yet.
func TestSeveralServersMoveInOneChange(t *testing.T) {
	t.Parallel()
	w := threeServers(7)
	first := w.aFollower()
	leader := w.servers[slices.IndexFunc(w.servers, func(s *server) bool { return s.core().IsLeader() })]
	edited := slices.Clone(first.table)
	for _, s := range []*server{first, leader} {
		row := s.row()
		row.Host += "-new"
		edited.row(s.id).Address = row.String()
	}
	for _, s := range []*server{first, leader} {
		row := s.row()
		w.lostAddress = row.ElectionAddress()
		w.restartWithTable(s, edited, w.randomStream(84))
		w.await(t, "all servers serve", w.allServe)
	}
	w.await(t, "the members follow the table", func() bool { return sameMembers(w.newestCommittedConfig().Members, edited) })
}
