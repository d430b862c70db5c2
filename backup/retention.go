package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file decides which backups a job deletes. pruneAfter has the rules.

// deleteOld applies Keep after a backup was added. Credentials that may write backups are often not allowed to delete
// them, so a failure is only a warning, and the next backup tries again.
func (j *Job) deleteOld(ctx context.Context, made Kept) {
	if j.Keep == 0 {
		return
	}
	deleted, err := j.Folder.pruneAfter(ctx, made, j.Keep)
	for _, old := range deleted {
		j.Deleted(old)
	}
	if err != nil && ctx.Err() == nil {
		j.Report(fmt.Sprintf("warning: old backups were not deleted, which will be tried again after the next backup: %v", err))
	}
}

// archiveRetention applies Keep for a Continuous, in the background.
type archiveRetention struct {
	// dueAt is 0 unless a deletion is pending. Older backups are deleted only once the folder has the current archive up
	// to that zxid, so that the newest state is never lost.
	dueAt   zxid.Zxid
	running sync.WaitGroup
	mu      sync.Mutex // held while old backups are being deleted
}

// apply starts the pending deletion, if the folder has enough of the current archive.
func (r *archiveRetention) apply(ctx context.Context, j *Job, current *Archive) {
	if r.dueAt == 0 || current.Sent() < r.dueAt {
		return
	}
	r.dueAt = 0
	made := current.Kept
	r.running.Go(func() {
		// If the lock is taken, an earlier deletion is still running on a slow store. The next backup tries again.
		if r.mu.TryLock() {
			defer r.mu.Unlock()
			j.deleteOld(ctx, made)
		}
	})
}

// abandonedAfter is the time without any write after which a backup counts as abandoned. A running archive writes a
// proof file at least every proofInterval.
const abandonedAfter = 10 * time.Minute

// pruneAfter deletes old backups after the given backup was added. It deletes the oldest backups of the same cluster,
// until only 'keep' of them are left or a deletion fails. It returns the backups that it has deleted, even with an
// error.
//
// It never deletes the given backup, the newest state, an archive that is being written, the last backup of a history
// that the given one does not continue, or the backups of another cluster
// (design note "Backups are ordered by their last transaction").
func (f *Folder) pruneAfter(ctx context.Context, made Kept, keep int) (deleted []Kept, err error) {
	list, leftovers, err := f.list(ctx)
	if err != nil {
		return nil, err
	}
	own := ofCluster(list, made.cluster)
	i := slices.IndexFunc(own, func(k Kept) bool { return k.name == made.name })
	if i < 0 {
		return nil, nil // another command has deleted the new backup, so the older backups may be needed
	}
	// Take the present time from the new backup, so that it comes from the same clock as the times of the other files.
	now := own[i].lastWritten
	counted := countedByKeep(own, made)
	r := remover{folder: f}
	defer r.close()
	for _, old := range slices.Backward(counted[min(max(keep, 1), len(counted)):]) {
		if old.name == made.name || old.beingWritten(now) {
			continue
		}
		if err := r.remove(ctx, old); err != nil {
			return deleted, err
		}
		deleted = append(deleted, old)
	}
	for _, old := range leftovers {
		if old.cluster != made.cluster && !old.onlyClaim || now.Sub(old.lastWritten) < uploadTimeMax {
			continue
		}
		if err := r.remove(ctx, old); err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// countedByKeep returns the backups of a cluster that may be deleted one day, the most valuable first. Those
// of the new backup's history come first, because a history that was rolled back can have the higher zxids.
func countedByKeep(own []Kept, made Kept) (counted []Kept) {
	var lacked []Kept
	for _, backup := range own {
		if made.divergesFrom(&backup) {
			lacked = append(lacked, backup)
		} else {
			counted = append(counted, backup)
		}
	}
	for i := range lacked {
		for _, later := range slices.Backward(lacked[:i]) {
			if later.continues(&lacked[i]) {
				counted = append(counted, lacked[i])
				break
			}
		}
	}
	return counted
}

// uploadTimeMax is how long the files of a backup without a snapshot are kept, because the snapshot may still be uploading.
const uploadTimeMax = 24 * time.Hour

func (k *Kept) beingWritten(now time.Time) bool {
	return k.continuous && !k.closed && now.Sub(k.lastWritten) < abandonedAfter
}

// remover deletes backups through one trash directory, because reserving that directory lists the whole folder.
type remover struct {
	folder  *Folder
	trash   string
	release func() // nil until the trash is reserved
}

// remove deletes a backup. If it is interrupted, the backup is either whole or no longer listed.
func (r *remover) remove(ctx context.Context, kept Kept) error {
	f := r.folder
	if f.bucket != nil {
		return f.bucket.remove(ctx, kept.name)
	}
	if r.release == nil {
		var err error
		if r.trash, r.release, err = f.Unfinished(); err != nil {
			return os.RemoveAll(filepath.Join(f.dir, kept.name)) // the disk may be full, and this frees space
		}
	}
	err := os.Rename(filepath.Join(f.dir, kept.name), filepath.Join(r.trash, kept.name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // another command was faster
	}
	if err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(r.trash, kept.name))
}

func (r *remover) close() {
	if r.release != nil {
		r.release()
	}
}
