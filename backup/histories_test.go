package backup

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// continued returns a copy of the history with one more record.
func (h *history) continued(z zxid.Zxid, kind record.Kind, body []byte) *history {
	var chain uint64
	if n := len(h.records); n > 0 {
		chain = h.records[n-1].Chain
	}
	records := append(slices.Clip(h.records), record.View(record.Append(nil, chain, z, kind, body)))
	return &history{records: records, applied: len(records), start: h.start}
}

func (h *history) newest() Loaded { return h.state(len(h.records)) }

func (h *history) transaction(body []byte) *history {
	super := tree.NewIdentities([]tree.Identity{tree.Super})
	txn := tree.Transaction{Op: tree.OpMulti, TimeMs: h.at(len(h.records) + 1).UnixMilli(), Identities: super, Body: body}
	return h.continued(h.Applied()+1, record.Transaction, tree.AppendTransaction(nil, &txn))
}

func (h *history) writes(n int) *history {
	for range n {
		h = h.transaction(tree.Barrier(0, 0).Body)
	}
	return h
}

// elect begins an epoch. The id 0 stands for an earlier release, or for an epoch without writes.
func (h *history) elect(id lineage.ID) *history {
	epoch := h.newest().Zxid.Epoch() + 1
	members := zab.Configuration{Cluster: [16]byte{1}, Members: []zab.Member{{ID: 1, Voter: true}}}
	h = h.continued(zxid.New(epoch, 0), record.Epoch, zab.AppendConfiguration(nil, &members))
	if id == 0 {
		return h
	}
	return h.transaction(lineage.EncodeAddEpochIDMulti(h.newest().Tree, epoch, id))
}

// restore notes in the list of epochs that the tree was replaced by that of another history.
func (h *history) restore(source *history) *history {
	list := lineage.ReadEpochList(h.newest().Tree)
	list.Replaced, list.Source = h.Applied(), source.newest().TreeHistory()
	set := wire.SetDataRequest{Path: []byte(lineage.Path), Data: list.Bytes(), Version: -1}
	return h.transaction(wire.AppendMultiEnd(set.Append(wire.AppendMultiOp(nil, wire.OpSetData))))
}

// job makes backups as 'backup create' does, each a minute after the last.
type job struct {
	t      *testing.T
	folder *Folder
	now    time.Time
}

func newJob(t *testing.T, f *Folder, h *history) (*job, *history) {
	return &job{t, f, h.start}, (&history{start: h.start}).elect(1).writes(3)
}

func (j *job) admitted(h *history) Loaded {
	j.now = j.now.Add(time.Minute)
	state := h.newest()
	state.Confirmed = j.now
	require.NoError(j.t, j.folder.Admit(j.t.Context(), &state, mustList(j.t, j.folder)))
	return state
}

// unconfirmed is admitted for the state of a data directory.
func (j *job) unconfirmed(h *history) Loaded {
	state := h.newest()
	require.NoError(j.t, j.folder.Admit(j.t.Context(), &state, mustList(j.t, j.folder)))
	return state
}

func (j *job) backUp(h *history) Kept { return mustAdd(j.t, j.folder, j.admitted(h)) }

// historiesAre checks which backups a reader of the folder is offered; none if it has one history.
func (j *job) historiesAre(want ...Kept) {
	j.t.Helper()
	_, err := Read(j.t.Context(), j.folder.address, time.Time{}, logTo(j.t))
	if len(want) == 0 {
		require.NoError(j.t, err)
		return
	}
	several, ok := errors.AsType[*HistoriesError](err)
	require.True(j.t, ok, err)
	require.True(j.t, slices.EqualFunc(several.Last, want, func(a, b Kept) bool { return a.name == b.name }), err)
}

func TestLastBackupBeforeARollbackStays(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		j, common := newJob(t, f, h)
		j.backUp(common)
		j.backUp(common.elect(2).writes(3))
		j.backUp(common.elect(2).writes(5))
		lost := j.backUp(common.elect(2).writes(6).elect(3).writes(1))
		j.historiesAre()

		behind := j.backUp(common.elect(4))
		pruneTo(t, f, behind, lost, behind)
		j.historiesAre(behind, lost)
		ahead := j.backUp(common.elect(4).writes(6).elect(5).writes(9))
		pruneTo(t, f, ahead, ahead, lost)
		j.historiesAre(ahead, lost)

		again := j.backUp(common.elect(6).elect(7).elect(8))
		pruneTo(t, f, again, again, ahead, lost)
		j.historiesAre(again, ahead, lost)
		require.NoError(t, errors.Join(f.Remove(t.Context(), lost), f.Remove(t.Context(), ahead)))
		j.historiesAre()
	})
}

func TestRestoreOfTheOldHistoryLeavesOne(t *testing.T) {
	for _, writes := range []int{1, 9} { // either history may have the higher zxid
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			inFolders(t, func(t *testing.T, f *Folder, h *history) {
				j, common := newJob(t, f, h)
				lost, rolledBack := common.elect(2).writes(5), common.elect(3).writes(writes)
				before, after := j.backUp(lost), j.backUp(rolledBack)
				j.historiesAre(after, before)
				j.backUp(rolledBack.elect(4).restore(lost))
				j.historiesAre()
			})
		})
	}
}

// A backup that was out of the folder for a while is not named in the later ones.
func TestReturnedBackupIsAnotherHistory(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		j, common := newJob(t, f, h)
		lost := j.admitted(common.elect(2).writes(5))
		after := j.backUp(common.elect(3).writes(9))
		j.historiesAre(after, mustAdd(t, f, lost))
	})
}

func TestRollbackWithoutIDs(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		j, common := newJob(t, f, h)
		j.backUp(common.elect(0).writes(2))
		lost := j.backUp(common.elect(0).writes(5))
		pruneTo(t, f, lost, lost) // a missing id is no different one
		j.backUp(common.elect(0).writes(1))
		ahead := j.backUp(common.elect(0).writes(9))
		pruneTo(t, f, ahead, ahead, lost)
		j.historiesAre(ahead, lost)
	})
}

// The archive ends in an epoch without an id, and the rollback goes into the middle of the one before.
func TestArchiveDescribesEachEpoch(t *testing.T) {
	for writes, isLost := range map[int]bool{4: true, 5: false} {
		t.Run(fmt.Sprint(writes), func(t *testing.T) {
			inFolders(t, func(t *testing.T, f *Folder, h *history) {
				j, common := newJob(t, f, h)
				a, err := f.Begin(t.Context(), j.admitted(common))
				require.NoError(t, err)
				require.NoError(t, errors.Join(a.Follow(common.elect(2).writes(5).elect(0), 1<<30), a.Close(t.Context())))
				next := j.backUp(common.elect(2).writes(writes).elect(3))
				if isLost {
					pruneTo(t, f, next, next, a.Kept)
				} else {
					pruneTo(t, f, next, next)
				}
			})
		})
	}
}

func TestBackupOfADirectory(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		j, common := newJob(t, f, h)
		newest := j.backUp(common.elect(2).writes(5))
		mustAdd(t, f, j.unconfirmed(common))
		j.historiesAre() // its server only lags

		other := j.unconfirmed(common.elect(3).writes(5))
		require.False(t, newest.Has(other))
		j.historiesAre(newest, mustAdd(t, f, other))
	})
}

// The two histories end in different epochs, so their last records alone do not show the rollback.
func TestRollbackOfADirectory(t *testing.T) {
	t.Run("it has passed the backup", func(t *testing.T) {
		inFolders(t, func(t *testing.T, f *Folder, h *history) {
			j, common := newJob(t, f, h)
			lost := j.backUp(common.writes(5))
			ahead := mustAdd(t, f, j.unconfirmed(common.elect(2)))
			pruneTo(t, f, ahead, ahead, lost)
		})
	})
	t.Run("it is behind, and has used an epoch again", func(t *testing.T) {
		inFolders(t, func(t *testing.T, f *Folder, h *history) {
			j, common := newJob(t, f, h)
			j.backUp(common.elect(2))
			lost := j.backUp(common.elect(2).elect(3))
			require.Contains(t, j.unconfirmed(common.elect(4)).lacks, lost.name)
		})
	})
}

// Only the id of the archive's last epoch tells it from the later history, which gets further in that epoch.
func TestArchiveNamesTheIDOfItsLastEpoch(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		j, common := newJob(t, f, h)
		a, err := f.Begin(t.Context(), j.admitted(common))
		require.NoError(t, err)
		require.NoError(t, errors.Join(a.Follow(common.elect(2).writes(2), 1<<30), a.Close(t.Context())))
		ahead := j.backUp(common.elect(3).writes(9))
		pruneTo(t, f, ahead, ahead, a.Kept)
	})
}

func TestLastOfEachHistory(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		lastOf := func(address string) []string {
			last, err := LastOfEachHistory(t.Context(), address, logTo(t))
			require.NoError(t, err)
			return last
		}
		j, common := newJob(t, f, h)
		first, lost, after := j.backUp(common), j.backUp(common.elect(2)), j.backUp(common.elect(3))
		other := mustAdd(t, f, inCluster(h.state(5), 2, 7, h.at(900)))
		require.ElementsMatch(t, []string{lost.Address, after.Address, other.Address}, lastOf(f.address))
		require.Equal(t, []string{first.Address}, lastOf(first.Address))
	})
}
