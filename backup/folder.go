package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// Folder holds several backups: a directory, or a prefix in an S3-compatible store.
type Folder struct {
	address string
	dir     string // where backups are written
	// bucket is nil for a directory. For a store, dir is temporary, and its backups are uploaded to this bucket.
	bucket *bucket
	remove func() // removes a temporary dir
}

// Open opens a folder, which need not exist yet. The address is a directory, or s3://BUCKET/PREFIX. If the store fails,
// the callback gets a text for people, and the folder tries again.
func Open(address string, report func(text string)) (*Folder, error) {
	if !isStoreAddress(address) {
		return &Folder{address: address, dir: address}, nil
	}
	b, err := openBucket(address, report)
	if err != nil {
		return nil, err
	}
	f := &Folder{address: strings.TrimRight(address, "/"), bucket: b}
	f.dir, f.remove, err = reserve(os.TempDir(), temporaryPrefix)
	return f, f.explainFullTemporary(err)
}

// Close removes temporary files.
func (f *Folder) Close() error {
	if f.bucket != nil {
		f.remove()
	}
	return nil
}

const (
	// Prefixes of the names of temporary directories.
	unfinishedPrefix = ".unfinished-"
	temporaryPrefix  = "zabkeeper-backup-"
)

// Unfinished creates a temporary directory in which to prepare a backup. The caller must call the returned function to
// remove it. Unfinished also removes such directories of processes that were killed.
func (f *Folder) Unfinished() (dir string, remove func(), err error) {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return "", nil, err
	}
	return reserve(f.dir, unfinishedPrefix)
}

// reserve creates a locked directory, which no other process removes while this process runs. First it removes the
// reserved directories whose lock is free, because their processes have ended.
func reserve(parent, prefix string) (dir string, remove func(), err error) {
	for _, dir := range reservedIn(parent, prefix) {
		if !isOwnDirectory(dir) {
			continue
		}
		if lock, err := (vfs.OS{}).Lock(filepath.Join(dir, "lock")); err == nil {
			release(dir, lock)
		}
	}
	// Until it is locked, the directory has a name that other processes leave alone.
	fresh, err := os.MkdirTemp(parent, "."+prefix)
	if err != nil {
		return "", nil, err
	}
	lock, err := (vfs.OS{}).Lock(filepath.Join(fresh, "lock"))
	if err != nil {
		return "", nil, errors.Join(err, os.RemoveAll(fresh))
	}
	dir = filepath.Join(parent, filepath.Base(fresh)[1:])
	if os.Rename(fresh, dir) != nil { // Windows cannot rename a directory with an open file
		dir = fresh
	}
	endProtection := protectFromCleaning(dir)
	return dir, func() {
		endProtection()
		release(dir, lock)
	}, nil
}

// release removes a reserved directory. It closes the lock first, because neither NFS nor Windows removes an open file.
func release(dir string, lock io.Closer) {
	_ = lock.Close()
	_ = os.RemoveAll(dir) // the next reserve tries again
}

// reservedIn returns the directories that the function 'reserve' has created. It skips a directory that still has its
// initial name and is less than an hour old, because its process may not have locked it yet.
func reservedIn(parent, prefix string) []string {
	const lockingTimeMax = time.Hour
	dirs, _ := filepath.Glob(filepath.Join(parent, prefix+"*"))
	notRenamed, _ := filepath.Glob(filepath.Join(parent, "."+prefix+"[0-9]*"))
	for _, dir := range notRenamed {
		if info, err := os.Lstat(dir); err == nil && time.Since(info.ModTime()) > lockingTimeMax {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// isOwnDirectory reports whether a directory belongs to this user. Others can create files in a shared directory.
func isOwnDirectory(dir string) bool {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	user, _ := resources.Owner(info)
	return user == os.Getuid()
}

// nameLayout is the time format of backups' names, chosen so that they sort by time.
const nameLayout = "2006-01-02T15-04-05Z"

// IsName reports whether a backup can have this name.
func IsName(name string) bool {
	_, err := time.Parse(nameLayout, name)
	return err == nil
}

// Add writes a state as a new backup. Its name is the time at which the state was last known to be current.
func (f *Folder) Add(ctx context.Context, state Loaded) (Kept, error) {
	backup, err := f.write(ctx, state, false)
	if err != nil || f.bucket == nil {
		return backup, err
	}
	if err = f.send(ctx, false, backup); err == nil {
		err = f.confirm(ctx, backup)
	}
	return backup, errors.Join(err, os.RemoveAll(filepath.Join(f.dir, backup.name)))
}

// confirm checks that a backup which the store has accepted appears in the store's listing. It retries for a while,
// because some stores list new objects late. It needs no further permission, because bucket.claim makes the same
// request to choose the backup's name.
func (f *Folder) confirm(ctx context.Context, backup Kept) error {
	policy := &f.bucket.retryPolicy
	for began := time.Now(); ; {
		files, err := f.bucket.list(ctx, backup.name+"/")
		if err != nil {
			return err
		}
		if _, listed := files[path.Join(backup.name, snapshotDir, snapshot.Name(backup.Zxid))]; listed {
			return nil
		}
		if time.Since(began) >= policy.recheckFor {
			return fmt.Errorf("the store has accepted %s, but does not list it; check AWS_ENDPOINT_URL and the prefix", backup.Address)
		}
		if !wait.For(policy.pause, ctx.Done()) {
			return ctx.Err()
		}
	}
}

// write writes a state as a new backup on this machine.
func (f *Folder) write(ctx context.Context, state Loaded, continuous bool) (Kept, error) {
	if err := state.Complete(); err != nil {
		return Kept{}, err
	}
	workDir, remove, err := f.Unfinished()
	if err != nil {
		return Kept{}, err
	}
	defer remove()
	info, err := save(filepath.Join(workDir, "backup"), state)
	if err != nil {
		return Kept{}, err
	}
	proof := state.firstProof()
	backup := Kept{
		Zxid:       state.Zxid,
		Bytes:      info.Bytes,
		Current:    proof.At,
		cluster:    proof.cluster,
		end:        state.Zxid,
		continuous: continuous,
		unrelated:  state.unrelated,
		relatives:  relatives{slices.Clone(state.has), state.lacks},
	}
	backup.add(state.History().LastWithEpochID())
	for _, name := range backup.kindFiles() {
		if err := vfs.WriteFile(vfs.OS{}, filepath.Join(workDir, "backup", snapshotDir, name), markerContent); err != nil {
			return Kept{}, err
		}
	}
	// Round the time up, so that the snapshot is never later than the backup's name. A restore to a time can then
	// choose a backup by its name.
	made := proof.At.Add(time.Second - 1).UTC().Truncate(time.Second)
	for ; ; made = made.Add(time.Second) { // several machines may make backups at the same time
		backup.Made = made
		backup.name = made.Format(nameLayout)
		backup.Address = f.address + "/" + backup.name
		if f.bucket != nil {
			if isOurs, err := f.bucket.claim(ctx, backup.name); err != nil {
				return backup, err
			} else if !isOurs {
				continue
			}
		}
		target := filepath.Join(f.dir, backup.name)
		err := os.Rename(filepath.Join(workDir, "backup"), target)
		if err != nil && isTaken(target, err) {
			continue
		}
		return backup, errors.Join(err, vfs.OS{}.SyncDir(f.dir))
	}
}

// isTaken reports whether a rename has failed because its target exists. It also looks at the target, because Windows
// reports only that access is denied.
func isTaken(target string, renameErr error) bool {
	_, err := os.Lstat(target)
	return err == nil || errors.Is(renameErr, fs.ErrExist)
}

// kindFiles returns the files that say what kind of backup a new one is.
func (k *Kept) kindFiles() (names []string) {
	if k.continuous {
		names = append(names, continuousFile)
	}
	if k.unrelated {
		names = append(names, unrelatedFile)
	}
	return append(names, k.files()...)
}

// firstProof returns the first proof file of a new backup.
func (k *Kept) firstProof() proofFile { return proofFile{Proof{k.Zxid, k.Current}, k.cluster} }

// send uploads a new backup. It uploads the snapshot last, because a backup is listed as soon as it has a snapshot.
func (f *Folder) send(ctx context.Context, forever bool, backup Kept) error {
	for _, name := range slices.Concat([]string{backup.firstProof().String(), timeName(backup.Zxid)}, backup.kindFiles(),
		[]string{snapshot.Name(backup.Zxid)}) {
		file := path.Join(backup.name, snapshotDir, name)
		if err := f.bucket.putFile(ctx, forever, file, filepath.Join(f.dir, filepath.FromSlash(file))); err != nil {
			return err
		}
	}
	return nil
}
