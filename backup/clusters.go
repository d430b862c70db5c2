package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file decides which clusters continue a folder's history, and whether the folder has one
// newest state (design note "Backups are ordered by their last transaction").

var (
	// ErrOtherCluster says that a state does not continue the backups in a folder.
	ErrOtherCluster = errors.New("the folder has the backups of another cluster, and this one was not restored from them")
	// ErrSeveralClusters says that a folder has no newest state, because no cluster continues the history of all others.
	ErrSeveralClusters = errors.New("the folder has the backups of several clusters")
)

// Admit checks that a state continues the history of the backups in list. The list must have been read before a quorum
// confirmed the state. The check matters after a disaster: an empty cluster then answers at the old addresses, and its
// backups must not be mistaken for the newest ones.
//
// If the state does not continue that history, Admit returns ErrOtherCluster, or ErrSeveralClusters if the folder
// already has backups of the state's cluster too. The caller may add the state despite these errors. Admit has then
// marked it as unrelated, and the new backup gets a flag file that records this.
//
// A cluster whose disks were rolled back is admitted. Its new backup gets a flag file for each one that it does not continue.
func (f *Folder) Admit(ctx context.Context, state *Loaded, list []Kept) error {
	cluster := state.firstProof().cluster
	own := ofCluster(list, cluster)
	state.relateTo(own)
	history := slices.DeleteFunc(slices.Clone(list), func(backup Kept) bool { return backup.unrelated || backup.cluster == "" })
	if len(history) == 0 || history[0].cluster == cluster {
		return nil
	}
	restored, err := f.wasRestored(ctx, state, ofCluster(history, history[0].cluster))
	if restored || err != nil {
		return err
	}
	state.unrelated = true
	if len(own) > 0 {
		return fmt.Errorf("%w; %s is of another one", ErrSeveralClusters, history[0].Address)
	}
	return otherCluster(history[0])
}

func otherCluster(newest Kept) error {
	return fmt.Errorf("%w; name another folder. If this cluster should have the data of %s, which ends at %s, see %s",
		ErrOtherCluster, newest.Address, newest.end, remedy.Procedure)
}

// wasRestored reports whether a state was restored from one of these backups of another cluster. The state's list of
// epochs says so, unless an earlier release has restored it. But every restore keeps the zxid and the time at which each
// znode was created, so wasRestored then looks for the state's oldest znode in the backups. If no znode can show the
// origin, it checks whether the state has skipped as many epochs as a restore does.
func (f *Folder) wasRestored(ctx context.Context, state *Loaded, from []Kept) (bool, error) {
	if state.Zxid.Epoch() <= from[0].end.Epoch() {
		return false, nil
	}
	if slices.ContainsFunc(state.TreeHistory().Ends, func(r lineage.Record) bool { return strings.HasPrefix(from[0].cluster, r.Cluster.String()) }) {
		return true, nil
	}
	skippedEpochs := state.Follows(from) == nil
	oldest := oldestZnode(state.Tree)
	isYounger := oldest.created.Epoch() > from[0].end.Epoch()+lineage.RestoredEpochs && time.UnixMilli(oldest.timeMs).After(from[0].Current)
	if oldest.created == 0 || isYounger {
		// No restored znode is left. That soon happens in a cluster that holds only locks and queues.
		return skippedEpochs, nil
	}
	if skippedEpochs && oldest.created > from[0].end && time.UnixMilli(oldest.timeMs).After(from[0].Current) {
		// No backup can have that znode. A young cluster gets there if it is recovered from a disk.
		return f.mayPrecede(ctx, from[0], state)
	}
	candidates := []Kept{from[0]}
	// Also try the oldest backup that can contain the znode. The newest one may have been made after the znode was
	// deleted by accident.
	for _, backup := range slices.Backward(from[1:]) {
		if backup.end >= oldest.created {
			candidates = append(candidates, backup)
			break
		}
	}
	for _, backup := range candidates {
		found, err := f.containedZnode(ctx, backup, oldest)
		if errors.Is(err, ErrRefused) { // this user may only write, or the store has moved the backup to cold storage
			return skippedEpochs, nil
		}
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// mayPrecede reports whether a restored state can descend from a backup, although all its znodes are younger. It must
// have a member at the same address, and its root must have counted the backup's children as well as its own.
func (f *Folder) mayPrecede(ctx context.Context, backup Kept, state *Loaded) (bool, error) {
	var fits bool
	err := f.withSnapshot(ctx, backup, func(earlier *replica.State, _ string) {
		createdBefore, _ := childrenOfRoot(earlier.Tree)
		created, present := childrenOfRoot(state.Tree)
		fits = created >= createdBefore+present && shareAMember(earlier.Config, state.Config)
	})
	if errors.Is(err, ErrRefused) { // see wasRestored
		return true, nil
	}
	return fits, err
}

// childrenOfRoot returns how many znodes clients have ever created directly below the root, and how many of them exist.
func childrenOfRoot(t *tree.Tree) (created, present int64) {
	for n := range t.MirrorNodes {
		if string(n.Path) == "/" {
			created = n.Created
		} else if n.Czxid != 0 && bytes.Count(n.Path, []byte("/")) == 1 {
			present++
		}
	}
	return created, present
}

// shareAMember reports whether two encoded configurations have a member with the same address.
func shareAMember(a, b []byte) bool {
	first, errFirst := zab.DecodeConfiguration(a)
	second, errSecond := zab.DecodeConfiguration(b)
	if errFirst != nil || errSecond != nil {
		return false
	}
	return slices.ContainsFunc(first.Members, func(m zab.Member) bool {
		return slices.ContainsFunc(second.Members, func(other zab.Member) bool { return other.Address == m.Address })
	})
}

// withSnapshot calls fn with the first state of a backup and with its directory, unless that state is unreadable.
func (f *Folder) withSnapshot(ctx context.Context, backup Kept, fn func(state *replica.State, dir string)) error {
	dir, err := f.fetch(ctx, backup.name)
	if f.bucket != nil {
		defer os.RemoveAll(dir) //nolint:errcheck // Close removes it at the latest
	}
	if err != nil {
		return err
	}
	// Ignore read errors: damage to this backup may be the reason why a different one was restored.
	if state, err := disk.ReadSnapshotState(vfs.OS{}, filepath.Join(dir, snapshotDir), snapshot.Name(backup.Zxid), tree.OneByOne); err == nil {
		fn(state, dir)
	}
	return nil
}

// containedZnode reports whether a backup has a znode at any of three points: in its snapshot, at the zxid that created
// the znode, or at the end of its log.
func (f *Folder) containedZnode(ctx context.Context, backup Kept, znode znodeIdentity) (found bool, err error) {
	err = f.withSnapshot(ctx, backup, func(state *replica.State, dir string) { found = znode.wasIn(state, dir) })
	return found, err
}

func (id znodeIdentity) wasIn(state *replica.State, dir string) bool {
	if id.isIn(state.Tree) {
		return true
	}
	saved := Loaded{State: state}
	_ = saved.replay(source{dir: dir}, moment{zxid: id.created})
	if id.isIn(saved.Tree) {
		return true
	}
	_ = saved.replay(source{dir: dir}, moment{})
	return id.isIn(saved.Tree)
}

// znodeIdentity identifies a znode in all clusters to which it was copied.
type znodeIdentity struct {
	path    string
	created zxid.Zxid
	timeMs  int64
}

// oldestZnode returns the first znode that clients created and that a restore keeps; the zero value for none.
func oldestZnode(t *tree.Tree) (oldest znodeIdentity) {
	for n := range t.MirrorNodes {
		if n.Czxid == 0 || n.Kind == wire.NodeEphemeral || bytes.HasPrefix(n.Path, []byte("/zookeeper/")) {
			continue
		}
		if created := zxid.Zxid(n.Czxid); oldest.created == 0 || created < oldest.created {
			oldest = znodeIdentity{string(n.Path), created, n.Ctime}
		}
	}
	return oldest
}

func (id znodeIdentity) isIn(t *tree.Tree) bool {
	for n := range t.MirrorNodes {
		if string(n.Path) == id.path {
			return zxid.Zxid(n.Czxid) == id.created && n.Ctime == id.timeMs
		}
	}
	return false
}

// Follows returns nil if a state comes from the same cluster as the newest backup in list, or if its zxid is as high as
// a restore would make it. Otherwise it returns ErrOtherCluster. It reads no backup, so unlike Folder.Admit, it cannot
// tell which backup was restored.
func (l *Loaded) Follows(list []Kept) error {
	if len(list) == 0 {
		return nil
	}
	switch newest := list[0]; {
	case newest.cluster == l.firstProof().cluster, l.Zxid.Epoch() > newest.Zxid.Epoch()+lineage.RestoredEpochs:
		return nil
	case newest.cluster == "" && l.Zxid >= newest.Zxid:
		return nil
	default:
		return otherCluster(newest)
	}
}

// Has reports whether the backup begins with this state.
func (k *Kept) Has(l Loaded) bool {
	return k.Zxid == l.Zxid && k.cluster == l.firstProof().cluster && !slices.Contains(l.lacks, k.name)
}

// ofCluster returns the backups of one cluster. A backup whose cluster is unknown belongs to no cluster.
func ofCluster(list []Kept, cluster string) []Kept {
	return slices.DeleteFunc(slices.Clone(list), func(backup Kept) bool { return backup.cluster != cluster || cluster == "" })
}

// clockSkewMax is the largest difference between two clocks that still counts as normal. Beyond it, one clock is wrong.
const clockSkewMax = 10 * time.Minute

// checkOneCluster returns ErrSeveralClusters unless the cluster of the newest backup has superseded all others.
func checkOneCluster(list []Kept, now time.Time) error {
	var heads []Kept // the newest backup of each cluster
	for _, backup := range list {
		if backup.cluster != "" && len(ofCluster(heads, backup.cluster)) == 0 {
			heads = append(heads, backup)
		}
	}
	if len(heads) < 2 {
		return nil
	}
	if !heads[0].unrelated && !hasConcurrentCluster(list, heads[0], now) {
		return nil
	}
	var names []string
	for _, backup := range heads {
		names = append(names, backup.Address)
	}
	return fmt.Errorf("%w, whose newest ones are %s; name a backup, or give each cluster a folder of its own",
		ErrSeveralClusters, strings.Join(names, " and "))
}

// hasConcurrentCluster reports whether two clusters ran at the same time, so that neither has superseded the other. It
// finds the time at which the cluster of the argument 'newest' got its first backup, and checks whether another cluster
// was still being backed up after that time.
func hasConcurrentCluster(list []Kept, newest Kept, now time.Time) bool {
	since := newest.Made
	for _, backup := range ofCluster(list, newest.cluster) {
		if !backup.unrelated && backup.Made.Before(since) {
			since = backup.Made
		}
	}
	return slices.ContainsFunc(list, func(backup Kept) bool {
		lastSeen := backup.Current
		if lastSeen.IsZero() {
			lastSeen = backup.Made
		}
		ofOtherCluster := backup.cluster != newest.cluster && backup.cluster != ""
		if !ofOtherCluster || !lastSeen.After(since) {
			return false
		}
		return backup.unrelated || lastSeen.Before(now.Add(clockSkewMax)) // a future time only shows a wrong clock
	})
}

// CheckAge returns nil if the folder with these backups has one newest state, and a backup of that state's cluster was
// current within the last ageMax. Otherwise it returns an error. A time more than ageMax in the future comes from a
// wrong clock, and does not count.
func CheckAge(list []Kept, now time.Time, ageMax time.Duration) error {
	if err := checkOneCluster(list, now); err != nil {
		return err
	}
	for _, backup := range list {
		if backup.cluster == list[0].cluster && now.Sub(backup.Current).Abs() <= ageMax {
			return nil
		}
	}
	return fmt.Errorf("no backup was current within the last %s; see the messages of 'backup create'", ageMax)
}

// IsAhead reports whether the backup's times are in the future, which means that a wrong clock has dated it.
func (k *Kept) IsAhead(now time.Time) bool {
	return latest(k.Made, k.Current).Sub(now) > clockSkewMax
}
