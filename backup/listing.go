package backup

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// These are flag files in a backup's snapshot directory. Only their existence matters, so listing a store is enough to read them.
const (
	continuousFile = "continuous" // transactions are added to the backup
	closedFile     = "closed"     // no more are added
	unrelatedFile  = "stranger"   // its cluster did not continue the folder's other backups; see Folder.Admit
	claimFile      = "claim"      // a job has taken its name in a store; see bucket.claim
)

// Kept is an entry in the list of a folder's backups. It describes one stored backup, without its contents.
type Kept struct {
	Address string
	Made    time.Time // the time in its name
	Zxid    zxid.Zxid // the last transaction in its snapshot
	Bytes   int64     // the size of its files
	// Current is the latest time up to which the backup is known to have every write. It is zero for a backup without a proof file.
	Current time.Time

	name        string
	cluster     string    // the cluster's id, as in proofFile; empty if it cannot be read
	end         zxid.Zxid // the last transaction that its files have
	provenZxid  zxid.Zxid // the last one that its proof files cover; higher if files were lost
	lastWritten time.Time // when its last file was written, by the clock of the store or the file system

	continuous bool // it has a continuousFile, or a log
	closed     bool // it has a closedFile
	unrelated  bool // it has an unrelatedFile
	onlyClaim  bool // it has a claimFile, and nothing else
	relatives
}

// object is a file of a backup.
type object struct {
	bytes    int64
	modified time.Time
}

// List returns the backups, the newest first. It orders them by the zxids of their last transactions, not by their
// times.
func (f *Folder) List(ctx context.Context) ([]Kept, error) {
	list, _, err := f.list(ctx)
	return list, err
}

// list returns the backups, the newest first, and separately the leftovers of backups that have no snapshot.
func (f *Folder) list(ctx context.Context) (list, leftovers []Kept, err error) {
	files, err := f.files(ctx)
	if err != nil {
		return nil, nil, err
	}
	byBackup := map[string]map[string]object{}
	for file, o := range files {
		name, rest, _ := strings.Cut(file, "/")
		if !IsName(name) {
			continue
		}
		if byBackup[name] == nil {
			byBackup[name] = map[string]object{}
		}
		byBackup[name][rest] = o
	}
	for name, backupFiles := range byBackup {
		backup, err := f.describe(ctx, name, backupFiles)
		if err != nil {
			return nil, nil, err
		}
		if backup.Zxid == 0 {
			leftovers = append(leftovers, backup)
		} else {
			list = append(list, backup)
		}
	}
	slices.SortFunc(list, newestFirst)
	return list, leftovers, nil
}

// newestFirst orders backups by history. A restored cluster continues above all earlier zxids, so the order is also right
// across restores.
func newestFirst(a, b Kept) int {
	return cmp.Or(cmp.Compare(b.end, a.end), cmp.Compare(b.Zxid, a.Zxid), b.Made.Compare(a.Made))
}

// describe returns what the files of a backup say about it.
func (f *Folder) describe(ctx context.Context, name string, files map[string]object) (Kept, error) {
	backup := Kept{Address: f.address + "/" + name, name: name}
	backup.Made, _ = time.Parse(nameLayout, name) // the caller has checked it
	_, isClaimed := files[path.Join(snapshotDir, claimFile)]
	backup.onlyClaim = isClaimed && len(files) == 1
	var proofs []proofFile
	for file, o := range files {
		backup.Bytes += o.bytes
		backup.lastWritten = latest(backup.lastWritten, o.modified)
		backup.updateFromFileName(file)
		if proof, ok := parseProofFile(path.Base(file)); ok {
			proofs = append(proofs, proof)
		}
	}
	if backup.continuous && f.bucket == nil {
		last, _ := wal.LastReadableZxid(vfs.OS{}, filepath.Join(f.dir, name, logDir)) // Read reports a log that is unreadable
		backup.end = max(backup.end, last)
	}
	// An archive writes such a file before the record that it names.
	backup.has = slices.DeleteFunc(backup.has, func(known lineage.Record) bool { return known.Zxid > backup.end })
	for _, proof := range proofs {
		backup.cluster = proof.cluster
		backup.provenZxid = max(backup.provenZxid, proof.Zxid)
		if proof.Zxid <= backup.end {
			backup.Current = latest(backup.Current, proof.At)
		}
	}
	if backup.cluster != "" || backup.Zxid == 0 {
		return backup, nil
	}
	var err error
	backup.cluster, err = f.clusterOfSnapshot(ctx, backup)
	return backup, err
}

// updateFromFileName updates the description of a backup from the name of one of its files.
func (k *Kept) updateFromFileName(file string) {
	dir, name := path.Split(file)
	if z, ok := snapshot.ParseName(name); ok {
		k.Zxid = max(k.Zxid, z)
		k.end = max(k.end, z)
	}
	if p, ok := parsePart(name); ok {
		k.end = max(k.end, p.last)
	}
	if known, ok := parseHasFile(name); ok {
		k.has = append(k.has, known)
	}
	if other, ok := strings.CutPrefix(name, lacksPrefix); ok {
		k.lacks = append(k.lacks, other)
	}
	switch {
	case name == continuousFile, dir == logDir+"/": // earlier versions wrote a log, but no flag file
		k.continuous = true
	case name == closedFile:
		k.closed = true
	case name == unrelatedFile:
		k.unrelated = true
	}
}

// headerBytesMax is enough for the header of a snapshot after 10,000 elections.
const headerBytesMax = 128 << 10

// clusterOfSnapshot reads the cluster's id from a backup's snapshot. It is for backups that have no proof file with that id. It returns
// "" if the snapshot is unreadable.
func (f *Folder) clusterOfSnapshot(ctx context.Context, backup Kept) (string, error) {
	var fsys vfs.FS = vfs.OS{}
	dir := filepath.Join(f.dir, backup.name, snapshotDir)
	name := snapshot.Name(backup.Zxid)
	if f.bucket != nil {
		start, err := f.bucket.readPrefix(ctx, path.Join(backup.name, snapshotDir, name), headerBytesMax)
		if isPermanent(err) {
			return "", nil // it was deleted in the meantime, or this user may only write
		}
		if err != nil {
			return "", err
		}
		fsys = vfs.NewMemory()
		dir = "/"
		if err := vfs.WriteFile(fsys, dir+name, start); err != nil {
			return "", err
		}
	}
	r, err := snapshot.Open(fsys, dir, name)
	if err != nil {
		return "", nil //nolint:nilerr // the other backups stay usable, and Read reports this one
	}
	id := r.Header().ClusterID
	return hex.EncodeToString(id[:]), r.Close()
}

// files returns the files of all backups. It follows symbolic links, as the code that writes them does.
func (f *Folder) files(ctx context.Context) (map[string]object, error) {
	if f.bucket != nil {
		return f.bucket.list(ctx, "")
	}
	if info, err := os.Stat(f.dir); err == nil && !info.IsDir() {
		return nil, fmt.Errorf("%s is a file, but backups are folders; if it is an archive, unpack it first", f.address)
	}
	entries, err := os.ReadDir(f.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("there is no folder %s: %w", f.address, fs.ErrNotExist)
	}
	if err != nil {
		return nil, err
	}
	files := map[string]object{}
	for _, e := range entries {
		if !IsName(e.Name()) || e.Type().IsRegular() {
			continue
		}
		// List the proof files before the log. The log then has at least the transactions that those proofs cover.
		for _, dir := range []string{snapshotDir, logDir} {
			if err := f.addFiles(files, path.Join(e.Name(), dir)); err != nil {
				return nil, err
			}
		}
	}
	return files, nil
}

func (f *Folder) addFiles(files map[string]object, dir string) error {
	entries, err := os.ReadDir(filepath.Join(f.dir, dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		file := path.Join(dir, e.Name())
		// Keep the name even if Stat fails, because a proof file still counts if a newer one has just replaced it.
		var o object
		if info, err := os.Stat(filepath.Join(f.dir, file)); err == nil {
			o = object{info.Size(), info.ModTime()}
		}
		files[file] = o
	}
	return err
}
