package backup

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// remove orders the deletion of a znode.
func (h *history) remove(path string) {
	n := len(h.records)
	body := (&wire.PathVersionRequest{Path: []byte(path), Version: -1}).Append(nil)
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpDelete, TimeMs: h.at(n + 1).UnixMilli(), Body: body})
	h.records = append(h.records, record.View(record.Append(nil, h.records[n-1].Chain, zxid.New(1, uint32(n)), record.Transaction, txn)))
}

func TestRestoreToBeforeADeletionContinuesTheFolder(t *testing.T) {
	for name, deletedFirst := range map[string][]string{"in the snapshot": nil, "only in the log": {"/1", "/2"}} {
		t.Run(name, func(t *testing.T) {
			inFolders(t, func(t *testing.T, f *Folder, h *history) {
				for _, path := range deletedFirst {
					h.remove(path)
				}
				restored := inCluster(h.state(len(h.records)), 2, 2000, h.at(300))
				h.remove(oldestZnode(restored.Tree).path)
				h.applied = len(h.records)
				a, err := f.Begin(t.Context(), h.state(2))
				require.NoError(t, err)
				require.NoError(t, errors.Join(a.Follow(h, 1<<30), a.Close(t.Context())))
				require.NoError(t, f.Admit(t.Context(), &restored, mustList(t, f)))
			})
		})
	}
}

func TestClusterWithoutItsRestoredZnodesContinuesTheFolder(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		mustAdd(t, f, h.state(5))
		renewed := h.state(0)
		renewed.Apply(record.View(record.Append(nil, 0, zxid.New(2000, 0), record.Transaction, h.records[7].Body())), nil)
		renewed = inCluster(renewed, 2, 2000, h.at(300))
		require.NoError(t, f.Admit(t.Context(), &renewed, mustList(t, f)))
	})
}

// The newest backup is older than every znode, because the cluster was recovered from a disk.
func TestYoungClusterContinuesItsFolderAfterARecovery(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		h.remove("/1")
		first := h.state(1)
		mustAdd(t, f, inCluster(first, 1, 1, first.At))
		admit := func(state Loaded, epoch zxid.Epoch, address string) error {
			state = inCluster(state, 2, epoch, h.at(300))
			state.Config = zab.AppendConfiguration(nil, &zab.Configuration{
				Cluster: [16]byte{2},
				Members: []zab.Member{{ID: 1, Voter: true, Address: address}},
			})
			return f.Admit(t.Context(), &state, mustList(t, f))
		}
		require.NoError(t, admit(h.state(len(h.records)), 2000, ""))
		require.ErrorIs(t, admit(h.state(len(h.records)), 2, ""), ErrOtherCluster, "it was never restored")
		require.ErrorIs(t, admit(h.state(len(h.records)), 2000, "elsewhere:1:2"), ErrOtherCluster, "it runs on other machines")

		unrelated := Loaded{State: replica.NewState()}
		unrelated.Apply(record.View(record.Append(nil, 0, zxid.New(2, 0), record.Transaction, h.records[7].Body())), nil)
		require.ErrorIs(t, admit(unrelated, 2000, ""), ErrOtherCluster, "it never had the backup's znode")
	})
}

func TestRestoredClusterNeedsNoRightToRead(t *testing.T) {
	s := storetest.Start(t)
	f, _ := openStore(t, quickRetries)
	h := tenWrites(time.Now())
	mustAdd(t, f, h.state(5))
	s.Fail(func(w http.ResponseWriter, r *http.Request) bool {
		return strings.Contains(r.URL.Path, "/snap/") && storetest.Error(http.StatusForbidden, "AccessDenied")(w, r)
	})
	restored := inCluster(h.state(5), 2, 2000, h.at(300))
	require.NoError(t, f.Admit(t.Context(), &restored, mustList(t, f)))
	notRestored := inCluster(h.state(5), 3, 2, h.at(300))
	if err := f.Admit(t.Context(), &notRestored, mustList(t, f)); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("got %v, want %v", err, ErrOtherCluster)
	}
}

func TestRestoreSupersedesAnUnrelatedBackup(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		mustAdd(t, f, inCluster(h.state(5), 1, 5, h.at(100)))
		empty := inCluster(h.state(2), 2, 1, h.at(200))
		empty.unrelated = true
		mustAdd(t, f, empty)
		if err := CheckAge(mustList(t, f), h.at(200), time.Hour); !errors.Is(err, ErrSeveralClusters) {
			t.Errorf("before the restore: got %v, want %v", err, ErrSeveralClusters)
		}
		mustAdd(t, f, inCluster(h.state(6), 3, 2000, h.at(300)))
		require.NoError(t, CheckAge(mustList(t, f), h.at(300), time.Hour))
	})
}

func TestRestoreChoosesNoOtherClustersBackup(t *testing.T) {
	inFolders(t, func(t *testing.T, f *Folder, h *history) {
		original, copied := inCluster(h.state(5), 1, 1, h.at(5)), inCluster(h.state(5), 2, 2000, h.at(300))
		mustAdd(t, f, original)
		mustAdd(t, f, copied)
		list := mustList(t, f)
		original.chosenFrom, copied.chosenFrom = list, list

		err := copied.checkChosenFor(original.firstProof().cluster)
		require.ErrorIs(t, err, ErrSeveralClusters)
		require.ErrorContains(t, err, list[0].Address)
		require.ErrorContains(t, err, list[1].Address)
		require.NoError(t, copied.checkChosenFor(copied.firstProof().cluster))
		require.NoError(t, copied.checkChosenFor("03"), "a new cluster has no backups yet")
		require.NoError(t, original.checkChosenFor(copied.firstProof().cluster), "a successor may go back to before its first backup")
	})
}
