package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// segmentBytes is the size of an archive's log files. It is small, because an archive in a store frees local disk space only one
// whole segment at a time.
const segmentBytes = 4 << 20

// Server is the source from which an archive reads the cluster's transactions.
type Server interface {
	// Applied returns the last transaction that is known to be committed.
	Applied() zxid.Zxid
	// ReadLog returns some of the encoded records that follow the given position; none while no server sends them.
	ReadLog(after wal.Position) ([]byte, error)
}

// Archive is a continuous backup: a snapshot to which later transactions are added.
//
// In a directory, the archive's log is part of the backup. For an S3-compatible store, the log is only a local buffer
// for the transactions that the store does not have yet. A sender uploads them, however long that takes.
//
// An Archive is not safe for concurrent use, except that Sent may be called while another method runs.
type Archive struct {
	Kept
	folder    *Folder
	chain     uint64          // the history's checksum chain as of the snapshot
	lastProof proofFile       // the latest proof that the backup is current
	epochs    epochTracker    // of the transactions in the folder; for a store, the sender owns it
	records   []record.Record // a buffer that follow reuses
	sender    *sender         // nil for a directory

	mu  sync.Mutex // guards the field below, which the sender reads too
	log *wal.Log   // nil after a failure
}

// Begin adds a state as a backup, and returns the archive for the transactions after that state. For a store, uploading
// stops when ctx ends.
func (f *Folder) Begin(ctx context.Context, state Loaded) (*Archive, error) {
	backup, err := f.write(ctx, state, true)
	if err != nil {
		return nil, err
	}
	a := &Archive{Kept: backup, folder: f, chain: state.Chain, lastProof: backup.firstProof(), epochs: epochTracker{backup.last()}}
	if err := a.open(); err != nil {
		return nil, err
	}
	if f.bucket != nil {
		a.sender = startSender(ctx, a, state.At)
	}
	return a, nil
}

// open opens the log, or reopens it after a failure.
func (a *Archive) open() error {
	log, err := openLog(noPreallocFS{}, filepath.Join(a.folder.dir, a.name, logDir), a.Zxid, a.chain)
	if err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.log = log
	return nil
}

// openLog opens a log that continues after the transaction z. After an error, no file is open.
func openLog(fsys vfs.FS, dir string, z zxid.Zxid, chain uint64) (*wal.Log, error) {
	log, _, err := wal.Open(fsys, wal.Options{Dir: dir, SegmentBytes: segmentBytes, Create: true})
	if err == nil && log.LastZxid() < z {
		if err = log.ResetTo(z, chain); err != nil {
			err = errors.Join(err, log.Close())
		}
	}
	return log, err
}

// ErrFull says that a store has been failing for so long that the local buffer of transactions is full.
var ErrFull = errors.New("too many transactions wait for the store; further ones are not archived for now")

// ErrDeleted says that the folder no longer has a backup that was being written. Begin a new one.
var ErrDeleted = errors.New("the backup was deleted while it was being written")

// check returns an error if nothing that is added to the archive would reach the folder.
func (a *Archive) check() error {
	if a.sender != nil {
		return a.sender.failure()
	}
	_, err := os.Stat(filepath.Join(a.folder.dir, a.name, snapshotDir, snapshot.Name(a.Zxid)))
	if errors.Is(err, fs.ErrNotExist) || a.isLogFileMissing() {
		return fmt.Errorf("%s: %w", a.Address, ErrDeleted)
	}
	return err
}

// isLogFileMissing reports whether any file of the log was deleted. No transaction after such a gap can be restored.
func (a *Archive) isLogFileMissing() bool {
	if a.log == nil {
		return false
	}
	a.log.DetectDeletedSegments()
	return a.log.IsActiveSegmentUnlinked() || errors.Is(a.log.Damage().Err, fs.ErrNotExist)
}

// Follow archives the transactions that were committed since the last call. ErrDeleted and ErrRefused are final. After
// any other error, Follow can be called again, and continues where it stopped. For a store, it buffers at most about
// waitingMax bytes on this machine.
func (a *Archive) Follow(from Server, waitingMax int64) error {
	if err := a.check(); err != nil {
		return err
	}
	if a.log == nil {
		if err := a.open(); err != nil {
			return err
		}
	}
	err := a.follow(from, waitingMax)
	if errors.Is(err, wal.ErrFailed) {
		a.mu.Lock()
		defer a.mu.Unlock()
		_ = a.log.Close() // the log has already failed, and err has the cause
		a.log = nil
	}
	return err
}

func (a *Archive) follow(from Server, waitingMax int64) error {
	for applied := from.Applied(); a.log.LastZxid() < applied; {
		if a.sender != nil && a.log.Bytes() >= waitingMax {
			return ErrFull
		}
		raw, err := from.ReadLog(wal.Position{Zxid: a.log.LastZxid(), Chain: a.log.LastChainHash()})
		if err != nil {
			return err
		}
		if a.records, err = record.DecodeAll(raw, a.records[:0]); err != nil {
			return err
		}
		n := 0
		for n < len(a.records) && a.records[n].Zxid <= applied {
			n++
		}
		if n == 0 {
			break // no server sends them now
		}
		if err := a.append(a.records[:n]); err != nil {
			return err
		}
	}
	if a.sender != nil {
		err := a.log.TrimThrough(a.sender.lastSent())
		if errors.Is(err, vfs.ErrInUse) {
			return nil // the next call tries again
		}
		return err
	}
	return a.log.WriteSeal()
}

// append adds committed records to the log.
func (a *Archive) append(records []record.Record) error {
	a.log.SetCommitted(records[len(records)-1].Zxid)
	if a.sender != nil {
		defer a.sender.notify()
		return a.log.Append(records)
	}
	epochs, files := a.epochs.after(records)
	for _, name := range files {
		dir := filepath.Join(a.folder.dir, a.name, snapshotDir)
		if err := errors.Join(os.WriteFile(filepath.Join(dir, name), markerContent, 0o600), vfs.OS{}.SyncDir(dir)); err != nil {
			return err
		}
	}
	if err := a.log.Append(records); err != nil {
		return err
	}
	a.epochs = epochs
	return nil
}

// Last returns the last transaction that this machine has archived.
func (a *Archive) Last() zxid.Zxid {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.log == nil {
		return 0
	}
	return a.log.LastZxid()
}

// Sent returns the last transaction that the folder has, or 0 if the folder does not have the snapshot yet.
func (a *Archive) Sent() zxid.Zxid {
	if a.sender == nil {
		return a.Last()
	}
	if !a.sender.stored() {
		return 0
	}
	return a.sender.lastSent()
}

// Explain makes the reports about an outage of the store include how far this archive lags behind.
func (a *Archive) Explain() {
	if a.sender != nil {
		a.folder.bucket.outage.setDescribeLag(a.sender.describeLag)
	}
}

// Close ends the archive. For a store, it first uploads the last transactions, and gives up when ctx ends.
func (a *Archive) Close(ctx context.Context) error {
	if a.sender == nil {
		return errors.Join(a.check(), a.Leave())
	}
	return errors.Join(a.sender.finish(ctx), a.Leave())
}

// Leave ends the archive without waiting for a store to get the last transactions.
func (a *Archive) Leave() (err error) {
	if a.sender != nil {
		a.sender.stop()
	}
	if a.log != nil {
		err = errors.Join(err, a.log.Close())
	}
	a.markClosed()
	if a.sender != nil {
		err = errors.Join(err, os.RemoveAll(filepath.Join(a.folder.dir, a.name)))
	}
	return err
}

// closeTime limits the upload of the flag file that marks an archive as closed.
const closeTime = 2 * time.Second

// markClosed marks the backup as closed, so that it can be pruned at once. If marking fails, the backup can be pruned
// after abandonedAfter.
func (a *Archive) markClosed() {
	if a.check() != nil {
		return
	}
	if a.sender == nil {
		_ = os.WriteFile(filepath.Join(a.folder.dir, a.name, snapshotDir, closedFile), markerContent, 0o600)
	} else if a.sender.stored() {
		ctx, cancel := context.WithTimeout(context.Background(), closeTime)
		defer cancel()
		_ = a.folder.bucket.put(ctx, false, path.Join(a.name, snapshotDir, closedFile), markerContent)
	}
}

// noPreallocFS is the operating system's file system without preallocation: a backup is as large as its
// content.
type noPreallocFS struct{ vfs.OS }

type growingFile struct{ vfs.File }

func (noPreallocFS) Create(name string) (vfs.File, error) {
	f, err := vfs.OS{}.Create(name)
	return growingFile{f}, err
}

func (growingFile) Preallocate(int64) error { return nil }

// Unwrap lets vfs.IsUnlinked see the file.
func (f growingFile) Unwrap() vfs.File { return f.File }
