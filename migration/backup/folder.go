package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/machine"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Folder holds several backups: a directory, or a prefix in an S3-compatible store.
type Folder struct {
	address string
	dir     string  // where backups are written
	bucket  *bucket // receives what is written to dir, which is temporary then; nil for a directory
	remove  func()  // removes a temporary dir
}

// Open opens a folder, which need not exist yet. The address is a directory, or s3://BUCKET/PREFIX. If the
// store fails, say is called with a text for people, and the folder tries again.
func Open(address string, say func(text string)) (*Folder, error) {
	if !remote(address) {
		return &Folder{address: address, dir: address}, nil
	}
	b, err := openBucket(address, say)
	if err != nil {
		return nil, err
	}
	f := &Folder{address: strings.TrimRight(address, "/"), bucket: b}
	f.dir, f.remove, err = reserve(os.TempDir(), temporary)
	return f, err
}

// Close removes temporary files.
func (f *Folder) Close() error {
	if f.bucket != nil {
		f.remove()
	}
	return nil
}

const (
	unfinished = ".unfinished-"
	temporary  = "zabkeeper-backup-"
)

// Unfinished creates a directory for what is needed to make a backup. The caller must call remove. It also removes the
// directories of processes that were killed.
func (f *Folder) Unfinished() (dir string, remove func(), err error) {
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		return "", nil, err
	}
	return reserve(f.dir, unfinished)
}

// reserve creates a directory that no other process removes while this one runs.
func reserve(parent, prefix string) (dir string, remove func(), err error) {
	old, _ := filepath.Glob(filepath.Join(parent, prefix+"*"))
	for _, dir := range old {
		if !own(dir) {
			continue
		}
		if lock, err := (vfs.OS{}).Lock(filepath.Join(dir, "lock")); err == nil {
			_ = os.RemoveAll(dir)
			_ = lock.Close()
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
	if os.Rename(fresh, dir) != nil { // Windows renames no directory with an open file
		dir = fresh
	}
	return dir, func() {
		_ = os.RemoveAll(dir)
		_ = lock.Close()
	}, nil
}

// own reports whether a directory belongs to this user. Others can create files in a shared directory.
func own(dir string) bool {
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() {
		return false
	}
	user, _ := machine.Owner(info)
	return user == os.Getuid()
}

// Kept is one of the backups in a folder.
type Kept struct {
	Address string
	Made    time.Time
	Zxid    zxid.Zxid // of its snapshot
	Bytes   int64
	// Current is the latest time up to which the backup is known to have every write; zero for those of versions before 0.4.0.
	Current time.Time
	name    string
	cluster string    // see mark; empty if Current is zero
	reach   zxid.Zxid // as of Current
}

func (k *Kept) mark() mark { return mark{Proof{k.reach, k.Current}, k.cluster} }

// layout names backups so that they sort by time.
const layout = "2006-01-02T15-04-05Z"

// IsName reports whether a backup can have this name.
func IsName(name string) bool {
	_, err := time.Parse(layout, name)
	return err == nil
}

// Add writes a state as a new backup. Its name is the time at which the state was last known to be current.
func (f *Folder) Add(ctx context.Context, l Loaded) (Kept, error) {
	k, err := f.write(ctx, l)
	if err != nil || f.bucket == nil {
		return k, err
	}
	return k, errors.Join(f.send(ctx, false, k), os.RemoveAll(filepath.Join(f.dir, k.name)))
}

// write writes a state as a new backup on this machine.
func (f *Folder) write(ctx context.Context, l Loaded) (Kept, error) {
	if err := l.Complete(); err != nil {
		return Kept{}, err
	}
	part, remove, err := f.Unfinished()
	if err != nil {
		return Kept{}, err
	}
	defer remove()
	info, err := save(filepath.Join(part, "backup"), l)
	if err != nil {
		return Kept{}, err
	}
	// Nothing in a backup is later than its name, so a restore to a time can choose by name.
	m := l.mark()
	made := m.At.Add(time.Second - 1).UTC().Truncate(time.Second)
	for ; ; made = made.Add(time.Second) { // several machines may make backups at the same time
		k := Kept{Made: made, Zxid: l.Zxid, Bytes: info.Bytes, Current: m.At, name: made.Format(layout), cluster: m.cluster, reach: l.Zxid}
		k.Address = f.address + "/" + k.name
		if f.bucket != nil {
			if taken, err := f.bucket.list(ctx, k.name+"/"); err != nil {
				return k, err
			} else if len(taken) > 0 {
				continue
			}
		}
		err := os.Rename(filepath.Join(part, "backup"), filepath.Join(f.dir, k.name))
		if errors.Is(err, fs.ErrExist) || errors.Is(err, syscall.ENOTEMPTY) {
			continue
		}
		return k, errors.Join(err, vfs.OS{}.SyncDir(f.dir))
	}
}

// send stores the snapshot of a backup. The times come first, because a backup with a snapshot is listed.
func (f *Folder) send(ctx context.Context, forever bool, k Kept) error {
	for _, name := range []string{timeName(k.Zxid), k.mark().String(), snapshot.Name(k.Zxid)} {
		file := path.Join(k.name, snapshots, name)
		if err := f.bucket.putFile(ctx, forever, file, filepath.Join(f.dir, filepath.FromSlash(file))); err != nil {
			return err
		}
	}
	return nil
}

// List returns the backups, the newest first.
func (f *Folder) List(ctx context.Context) ([]Kept, error) {
	list, _, err := f.list(ctx)
	return list, err
}

// list returns the backups, the newest first, and the remains of deleted ones.
func (f *Folder) list(ctx context.Context) (list, remains []Kept, err error) {
	files, err := f.files(ctx)
	if err != nil {
		return nil, nil, err
	}
	found := map[string]*Kept{}
	for file, size := range files {
		name, rest, _ := strings.Cut(file, "/")
		made, err := time.Parse(layout, name)
		if err != nil {
			continue
		}
		k := found[name]
		if k == nil {
			k = &Kept{Address: f.address + "/" + name, Made: made, name: name}
			found[name] = k
		}
		k.Bytes += size
		if z, ok := snapshot.ParseName(path.Base(rest)); ok {
			k.Zxid = z
		}
		if m, ok := parseMark(path.Base(rest)); ok && m.At.After(k.Current) {
			k.Current, k.cluster, k.reach = m.At, m.cluster, m.Zxid
		}
	}
	for _, k := range found {
		if k.Zxid != 0 {
			list = append(list, *k)
		} else {
			remains = append(remains, *k)
		}
	}
	slices.SortFunc(list, func(a, b Kept) int { return b.Made.Compare(a.Made) })
	return list, remains, nil
}

// files returns the files of all backups with their sizes.
func (f *Folder) files(ctx context.Context) (map[string]int64, error) {
	if f.bucket != nil {
		return f.bucket.list(ctx, "")
	}
	files := map[string]int64{}
	err := filepath.WalkDir(f.dir, func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			if name == f.dir {
				return fmt.Errorf("there is no folder %s: %w", f.address, fs.ErrNotExist)
			}
			return nil // deleted in the meantime
		}
		if err != nil {
			return err
		}
		file, err := filepath.Rel(f.dir, name)
		if err != nil {
			return err
		}
		if entry.IsDir() {
			if _, err := time.Parse(layout, file); filepath.Dir(file) == "." && file != "." && err != nil {
				return fs.SkipDir // not a backup
			}
			return nil
		}
		if info, err := entry.Info(); err == nil {
			files[filepath.ToSlash(file)] = info.Size()
		}
		return nil
	})
	return files, err
}

// Prune deletes all but the newest backups, as many as keep says, and the oldest ones first, until the folder refuses
// one. It returns what it has deleted, also with an error.
func (f *Folder) Prune(ctx context.Context, keep int) (deleted []Kept, err error) {
	list, remains, err := f.list(ctx)
	if err != nil || len(list) <= keep {
		return nil, err
	}
	for _, old := range slices.Backward(list[keep:]) {
		if err := f.Remove(ctx, old); err != nil {
			return deleted, err
		}
		deleted = append(deleted, old)
	}
	for _, old := range remains {
		if !old.Made.Before(list[keep-1].Made) { // it may be in the making
			continue
		}
		if err := f.Remove(ctx, old); err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// Remove deletes a backup.
func (f *Folder) Remove(ctx context.Context, k Kept) error {
	if f.bucket != nil {
		return f.bucket.remove(ctx, k.name)
	}
	return os.RemoveAll(filepath.Join(f.dir, k.name))
}
