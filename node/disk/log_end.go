package disk

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The functions here judge a log before a server starts. They change nothing, and build no tree unless they suspect a contradiction.

// LogEnd says where a log ends, and whether a server could start with it.
type LogEnd struct {
	Last wal.Position // if Err is set, the last readable record
	Err  error        // why a start would refuse the log

	fs              vfs.FS
	dir             string
	base, committed zxid.Zxid
}

// InspectLog reads the whole log in logDir, and checks it as a starting server would if the log belonged to the data
// directory that the argument 'data' names (rule one-reader).
func InspectLog(fsys vfs.FS, data, logDir string) LogEnd {
	end := LogEnd{fs: fsys, dir: logDir}
	d := newDisk(Options{FS: fsys, Dir: data})
	d.readOnly = true
	d.headersOnly = true
	d.logDir = logDir
	if d.dir, end.Err = datadir.Inspect(fsys, data); end.Err == nil {
		_, end.Err = d.loadSnapshotAndScanLog(new(RecoveryInfo))
	}
	if d.log == nil {
		end.Last, _ = wal.LastPositionThrough(fsys, logDir, math.MaxUint64, nil) // Err has the reason if this fails too
		end.base = end.Last.Zxid
		return end
	}
	defer d.log.Close() //nolint:errcheck // read only
	end.Last = wal.Position{Zxid: d.log.LastZxid(), Chain: d.log.LastChainHash()}
	end.base, _ = d.log.Base()
	end.committed = d.lastCommittedInLog()
	return end
}

// Contradicts reports whether two logs are known to have different writes. It does not count as a difference if one log
// ends with records that were never committed, and the other lacks their zxids.
func (e LogEnd) Contradicts(other LogEnd) bool {
	if e.Last.Zxid > other.Last.Zxid {
		return other.Contradicts(e)
	}
	if e.Last.Zxid < other.base {
		return false
	}
	shared, err := wal.LastPositionThrough(other.fs, other.dir, e.Last.Zxid, nil)
	if err != nil || shared == e.Last {
		return false
	}
	return shared.Zxid == e.Last.Zxid || shared.Zxid < e.committed
}

// LogLooksComplete reports whether a log fits the newest snapshot and the last stop of its data directory. It reads at most two segments.
// If it returns false, ask InspectLog.
func LogLooksComplete(fsys vfs.FS, dir *datadir.Dir) bool {
	bases, logErr := wal.SegmentBaseZxids(fsys, dir.LogDir())
	snapshots, err := listSnapshots(fsys, dir.SnapDir())
	if cmp.Or(logErr, err) != nil || len(bases) == 0 {
		return false
	}
	l, _, err := wal.Open(fsys, wal.Options{
		Dir:       dir.LogDir(),
		ClusterID: dir.Identity().ClusterID,
		ReadOnly:  true,
		From:      slices.Max(bases),
	})
	if err != nil {
		return false
	}
	defer l.Close() //nolint:errcheck // read only
	if stoppedAt, known := dir.LastCleanStop(); known && l.LastZxid() != stoppedAt || l.LastZxid().Epoch() > dir.Meta().Accepted {
		return false
	}
	if len(snapshots) == 0 {
		return bases[0] == 0
	}
	s, err := readStateWithoutTree(fsys, dir.SnapDir(), snapshots[0].Name)
	if err != nil {
		return false
	}
	want := wal.Position{Zxid: s.Zxid, Chain: s.Chain}
	if has, _ := l.HasPosition(want); has {
		return true
	}
	got, err := wal.LastPositionThrough(fsys, dir.LogDir(), s.Zxid, nil)
	return err == nil && got == want
}

// readStateWithoutTree is ReadSnapshotState without the tree.
func readStateWithoutTree(fsys vfs.FS, dir, name string) (*replica.State, error) {
	r, err := snapshot.Open(fsys, dir, name)
	if err != nil {
		return nil, err
	}
	return stateFromHeader(r.Header(), nil), r.Close()
}

// DescribeLastWrite describes the last record up to z in a log, for a message.
func DescribeLastWrite(fsys vfs.FS, logDir string, z zxid.Zxid) string {
	last, ms, err := lastZxidAndTimeUpTo(fsys, logDir, z)
	if err != nil {
		return fmt.Sprintf("an unreadable record (%v)", err)
	}
	return formatZxidWithTime(last, ms)
}

// lastZxidAndTimeUpTo returns the last record up to z in a log, and the time of the last transaction up to that record. The time
// is 0 if the record's segment has no such transaction.
func lastZxidAndTimeUpTo(fsys vfs.FS, logDir string, z zxid.Zxid) (last zxid.Zxid, ms int64, err error) {
	found, err := wal.LastPositionThrough(fsys, logDir, z, func(r record.Record) { ms = cmp.Or(timestampMs(r), ms) })
	return found.Zxid, ms, err
}

func formatZxidWithTime(z zxid.Zxid, ms int64) string {
	if ms == 0 {
		return fmt.Sprintf("transaction %s", z)
	}
	return fmt.Sprintf("transaction %s of %s", z, time.UnixMilli(ms).UTC().Format(time.RFC3339))
}
