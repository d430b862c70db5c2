// Package zkfiles reads the data directories of ZooKeeper 3.4 and later: the newest intact snapshot, and the logs after
// it. For a server that stands in for a ZooKeeper, it also appends, truncates and purges, on a vfs.FS.
//
// A snapshot is fuzzy: the server wrote it while transactions continued, so the log must be replayed over it. The
// package verifies all checksums before it uses the data. If a log ends in the middle of a transaction, a crash has
// cut it off, and the server had not acknowledged that transaction. For any other damage, the error names the file and
// the position.
package zkfiles

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// ErrDamaged is wrapped by all errors about the content of a file.
var ErrDamaged = errors.New("damaged")

// ErrMissing is returned if the files show that a log is missing.
var ErrMissing = errors.New("transactions may be missing")

// errorAtOffset adds the position in a file to an error, and what to do about damage.
func errorAtOffset(path string, at int64, err error) error {
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%s, byte %d: %w; use the directory of another server of the ensemble", path, at, err)
	}
	return fmt.Errorf("%s, byte %d: %w", path, at, err)
}

// Directory lists the files of a ZooKeeper server.
type Directory struct {
	// Incomplete, if set, allows reading the directory even if transactions may be missing.
	Incomplete bool

	// WithoutLog accepts a snapshot that no log continues, as ZooKeeper does. A server is in that state after it has
	// received a snapshot from another server.
	WithoutLog bool

	fs        vfs.FS
	snapshots []file // newest first
	logs      []file // oldest first
}

type file struct {
	path string
	// For a snapshot, zxid is the last transaction that is certainly in it. For a log, it is the first transaction.
	zxid int64
}

// ClosedLog is the name of a text file that keeps ZooKeeper from starting: ZooKeeper mistakes the file for its newest
// log, and cannot read it.
const ClosedLog = "log.7fffffffffffffff"

// Find looks for ZooKeeper's files in its dataDir and in its dataLogDir, which may be "". Both paths can include the
// folder version-2 or not, and can name the same directory.
func Find(data, logs string) (*Directory, error) { return FindOn(vfs.OS{}, data, logs) }

// FindOn is Find on a file system.
func FindOn(fsys vfs.FS, data, logs string) (*Directory, error) {
	directory := &Directory{fs: fsys}
	var listed []string
	for _, folder := range []string{data, logs} {
		if folder == "" {
			continue
		}
		// If the folder version-2 exists, files outside of it are not ZooKeeper's, even with names like its own.
		if _, err := fsys.Stat(filepath.Join(folder, "version-2")); !errors.Is(err, fs.ErrNotExist) {
			folder = filepath.Join(folder, "version-2")
		}
		if len(listed) > 0 && SameDirectory(listed[0], folder) {
			continue
		}
		if err := directory.addFilesFrom(folder); err != nil {
			return nil, err
		}
		listed = append(listed, folder)
	}
	if len(directory.snapshots)+len(directory.logs) == 0 {
		return nil, fmt.Errorf("%s contains no ZooKeeper data: no snapshot.* or log.* in it or in its folder version-2: %w",
			data, fs.ErrNotExist)
	}
	slices.SortFunc(directory.snapshots, func(a, b file) int { return cmp.Compare(b.zxid, a.zxid) })
	slices.SortFunc(directory.logs, func(a, b file) int { return cmp.Compare(a.zxid, b.zxid) })
	return directory, nil
}

// OldestSnapshotIfBeforeLogs returns the zxid of the snapshot with which the files begin. ok is false if a log has earlier transactions.
func (d *Directory) OldestSnapshotIfBeforeLogs() (zxid int64, ok bool) {
	if len(d.snapshots) == 0 {
		return 0, false
	}
	zxid = d.snapshots[len(d.snapshots)-1].zxid
	return zxid, len(d.logs) == 0 || d.logs[0].zxid > zxid
}

// SameDirectory reports whether two paths name one directory, which need not exist.
func SameDirectory(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	if errA == nil && errB == nil {
		return os.SameFile(infoA, infoB)
	}
	a, errA = filepath.Abs(a)
	b, errB = filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

func (d *Directory) addFilesFrom(folder string) error {
	names, err := d.fs.List(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		// Skip ClosedLog and unfinished .tmp files. Skipping the latter loses nothing, because ZooKeeper finishes its
		// copy of a leader's tree before it acknowledges anything in that tree.
		if strings.HasPrefix(name, ClosedLog) || strings.HasSuffix(name, ".tmp") {
			continue
		}
		kind, rest, _ := strings.Cut(name, ".")
		number, _, _ := strings.Cut(rest, ".")
		zxid, err := strconv.ParseUint(number, 16, 63)
		f := file{filepath.Join(folder, name), int64(zxid)}
		switch {
		case err != nil:
		case kind == "snapshot":
			d.snapshots = append(d.snapshots, f)
		case kind == "log" && !IsFenceDirectory(d.fs, f.path):
			d.logs = append(d.logs, f)
		}
	}
	return nil
}

// LoadSummary describes what was read.
type LoadSummary struct {
	Snapshot string   // the snapshot's path; "" if the logs begin with the first transaction of all
	Zxid     int64    // the last transaction
	End      LogEnd   // where the logs end
	Sessions int      // how many sessions have not ended
	Skipped  []string // what was skipped, and why
	// LostACLs are the znodes whose access list is neither in the snapshot nor in a log.
	LostACLs []string

	start int64 // the last transaction before those from the logs
}

// CheckACLs returns an error if there are LostACLs.
func (f *LoadSummary) CheckACLs() error {
	if len(f.LostACLs) == 0 {
		return nil
	}
	return fmt.Errorf("the ACLs of znodes are neither in %s nor in the log: %s; use the directory of another server, "+
		"or delete these znodes in ZooKeeper", f.Snapshot, DescribeFirstPaths(f.LostACLs))
}

// DescribeFirstPaths names the first few znodes of a list.
func DescribeFirstPaths(paths []string) string {
	const listedMax = 10
	if len(paths) <= listedMax {
		return strings.Join(paths, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(paths[:listedMax], ", "), len(paths)-listedMax)
}

// Verify reads all files, and finds out what Read will use. It returns an error if they are damaged, or if transactions
// are missing that must have existed.
func (d *Directory) Verify() (LoadSummary, error) {
	return d.Load(func() zookeeper.Receiver { return Discard{} })
}

// Load passes the newest intact snapshot and all later transactions to a Receiver, which it gets from the given
// function. If a snapshot turns out to be damaged, Load asks for a new Receiver, and starts over with an older
// snapshot.
func (d *Directory) Load(begin func() zookeeper.Receiver) (LoadSummary, error) {
	var found LoadSummary
	tracker, err := d.readNewestIntactSnapshot(&found, begin)
	if err == nil {
		err = tracker.Copied(found.start)
	}
	if err == nil {
		err = d.replay(found.start, tracker, &found)
	}
	if err != nil {
		return found, err
	}
	found.LostACLs = tracker.lostACLs.Paths()
	newest := tracker.newest
	for _, s := range d.snapshots {
		newest = max(newest, s.zxid)
	}
	found.Sessions = len(tracker.sessions)
	if newest > found.Zxid && !d.Incomplete {
		return found, fmt.Errorf("%w: the log ends at 0x%x, but a snapshot shows that there was 0x%x", ErrMissing, found.Zxid, newest)
	}
	return found, nil
}

// readNewestIntactSnapshot reads the newest intact snapshot. If there are no snapshots, the logs must begin with the first transaction of
// all, unless Incomplete is set.
func (d *Directory) readNewestIntactSnapshot(found *LoadSummary, begin func() zookeeper.Receiver) (*trackingReceiver, error) {
	if len(d.snapshots) == 0 {
		if !beginsWithFirstTransaction(d.logs[0]) && !d.Incomplete {
			return nil, fmt.Errorf("%w: there is no snapshot before %s; name the dataDir, which contains the snapshots",
				ErrMissing, d.logs[0].path)
		}
		return newTrackingReceiver(begin()), nil
	}
	var damage []error
	for _, f := range d.snapshots {
		tracker := newTrackingReceiver(begin())
		err := d.readSnapshot(f.path, tracker)
		if err == nil {
			found.Snapshot, found.start = f.path, f.zxid
			return tracker, nil
		}
		damage = append(damage, err)
		found.Skipped = append(found.Skipped, err.Error())
	}
	return nil, fmt.Errorf("all snapshots are damaged: %w", errors.Join(damage...))
}

// beginsWithFirstTransaction reports whether a log begins with the first transaction of all: 1 on a standalone server, and otherwise the
// first one of epoch 1.
func beginsWithFirstTransaction(log file) bool { return log.zxid == 1 || log.zxid == 1<<32+1 }

// ReadVerified passes what Verify has found to a Receiver: the snapshot and all later transactions.
func (d *Directory) ReadVerified(found *LoadSummary, to zookeeper.Receiver) error {
	if found.Snapshot != "" {
		if err := d.readSnapshot(found.Snapshot, to); err != nil {
			return err
		}
	}
	if err := to.Copied(found.start); err != nil {
		return err
	}
	return d.replay(found.start, to, &LoadSummary{})
}

// Replay passes all transactions that follow the given zxid to a Receiver.
func (d *Directory) Replay(after int64, to zookeeper.Receiver) (LoadSummary, error) {
	var found LoadSummary
	err := d.replay(after, to, &found)
	return found, err
}

func (d *Directory) replay(after int64, to zookeeper.Receiver, found *LoadSummary) error {
	last, highestLogged := after, int64(0)
	for _, f := range d.logsFrom(after + 1) {
		highestLogged = max(highestLogged, f.zxid-1)
		found.End = LogEnd{Log: filepath.Base(f.path), Offset: headerBytes}
		torn, err := d.readLog(f.path, func(l *logReader, zxid int64, entry []byte) error {
			found.End.Offset = l.afterEntry()
			highestLogged = max(highestLogged, zxid)
			if zxid <= last {
				return nil
			}
			if zxid != last+1 && (zxid>>32 == last>>32 || int32(zxid) != 1) {
				return fmt.Errorf("transaction 0x%x follows 0x%x, so a log in between is missing; "+
					"if it is in another directory, name that with --logs", zxid, last)
			}
			last = zxid
			return to.Transaction(zxid, entry)
		})
		if torn != "" {
			found.Skipped = append(found.Skipped, torn)
		}
		if err != nil {
			return err
		}
	}
	found.Zxid, found.End.Zxid = last, last
	if highestLogged < after && !d.Incomplete && !d.WithoutLog {
		return fmt.Errorf("%w: there is no log of those after 0x%x", ErrMissing, after)
	}
	return nil
}

// logsFrom returns the log that can contain the transaction zxid, and all later logs.
func (d *Directory) logsFrom(zxid int64) []file {
	logs := d.logs
	for len(logs) > 1 && logs[1].zxid <= zxid {
		logs = logs[1:]
	}
	return logs
}

// trackingReceiver passes everything on to another Receiver. It records which sessions exist, and the newest zxid in
// the snapshot's znodes.
type trackingReceiver struct {
	zookeeper.Receiver
	sessions map[uint64]bool
	newest   int64
	lostACLs zookeeper.LostACLs
}

func newTrackingReceiver(to zookeeper.Receiver) *trackingReceiver {
	return &trackingReceiver{Receiver: to, sessions: make(map[uint64]bool)}
}

// Session implements zookeeper.Receiver.
func (c *trackingReceiver) Session(s *wire.MirrorSession) error {
	c.sessions[s.ID] = true
	return c.Receiver.Session(s)
}

// Node implements zookeeper.Receiver.
func (c *trackingReceiver) Node(n *wire.MirrorNode) error {
	c.newest = max(c.newest, n.Czxid, n.Mzxid, n.Pzxid)
	c.lostACLs.Note(n)
	return c.Receiver.Node(n)
}

// Transaction implements zookeeper.Receiver.
func (c *trackingReceiver) Transaction(zxid int64, entry []byte) error {
	var txn zookeeper.Transaction
	txn.Decode(entry) // readLog has checked it
	c.lostACLs.Mend(entry)
	switch txn.Op {
	case wire.OpCreateSession:
		c.sessions[txn.Session] = true
	case wire.OpCloseSession:
		delete(c.sessions, txn.Session)
	default:
	}
	return c.Receiver.Transaction(zxid, entry)
}

// Discard is a Receiver that ignores everything. It is used to verify a file.
type Discard = zookeeper.Discard

// withFile passes an open file to a function.
func (d *Directory) withFile(path string, use func(io.ReaderAt) error) error {
	f, err := d.fs.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	return use(f)
}

const readBufferBytes = 1 << 18

// readerFrom returns a buffered reader that begins at an offset of a file.
func readerFrom(f io.ReaderAt, offset int64) *bufio.Reader {
	return bufio.NewReaderSize(io.NewSectionReader(f, offset, math.MaxInt64-offset), readBufferBytes)
}

// remove durably removes files, in their order.
func (d *Directory) remove(all []file) (removed int, err error) {
	for i, f := range all {
		if err := errors.Join(d.fs.Remove(f.path), d.fs.SyncDir(filepath.Dir(f.path))); err != nil {
			return i, err
		}
	}
	return len(all), nil
}
