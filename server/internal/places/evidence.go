package places

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/zabkeeper/zabkeeper/internal/stamps"
	"github.com/zabkeeper/zabkeeper/migration/files"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The functions here read a whole log, so a start calls them only if something has changed or disagrees.

// position identifies a record and all before it.
type position struct {
	zxid  zxid.Zxid
	chain uint64
}

var errIncomplete = errors.New("it lacks records of this server")

// hasHadLog reports whether the server may have logged a record, which it does only after it has accepted an epoch.
func (s *search) hasHadLog() bool { return s.dir != nil && s.dir.Meta().Accepted > 0 }

// lastRecord returns where a log ends. It returns errIncomplete if the data directory proves that the server had other records.
func (s *search) lastRecord(log string) (position, error) {
	l, _, err := wal.Open(vfs.OS{}, wal.Options{Dir: log, ClusterID: s.dir.Identity().ClusterID, ReadOnly: true})
	if errors.Is(err, wal.ErrForeign) || errors.Is(err, wal.ErrMissing) && !errors.Is(err, fs.ErrPermission) {
		return position{}, fmt.Errorf("%w: %w", errIncomplete, err)
	}
	if err != nil {
		return position{}, err
	}
	defer l.Close() //nolint:errcheck // read only

	snapshots, err := snapshot.List(vfs.OS{}, s.dir.SnapDir())
	if err != nil && exists(s.dir.SnapDir()) {
		return position{}, err
	}
	var newest zxid.Zxid
	if len(snapshots) > 0 {
		newest = snapshots[0].Zxid
	}
	if base, _ := l.Base(); base > newest {
		return position{}, fmt.Errorf("%w: it begins after %s, and no snapshot reaches that far", errIncomplete, base)
	}
	if stopped, _ := s.dir.Stopped(); max(newest, l.Last()) < stopped {
		return position{}, fmt.Errorf("%w: it ends with %s, but the server stopped at %s", errIncomplete, l.Last(), stopped)
	}
	return position{l.Last(), l.LastChain()}, nil
}

// endsAtLastStop reports whether the server has stopped cleanly, with the record that is a log's last.
func (s *search) endsAtLastStop(log string) bool {
	stopped, known := s.dir.Stopped()
	if !known {
		return false
	}
	last, err := s.lastRecord(log)
	return err == nil && last.zxid == stopped
}

// isOlderCopy reports whether a log is known to be from before the server's last start.
func (s *search) isOlderCopy(log string) bool {
	start := stamps.Read(log).Start
	if start >= s.stamp.Start || s.endsAtLastStop(log) {
		return false
	}
	if start != 0 {
		return true
	}
	// Either it is from before the first stamp, or only its records were moved.
	last, err := s.lastRecord(log)
	return err == nil && last.zxid.Epoch() < s.dir.Meta().Accepted
}

// isProvenCurrent reports whether another log than the linked one has exactly this server's records, and no other server needs it.
func (s *search) isProvenCurrent(log string) bool {
	if s.dir == nil || !holdsLog(log) || files.Same(log, s.link) || s.belongsToAnother(log) {
		return false
	}
	if s.endsAtLastStop(log) {
		return !s.wasContinued(s.link) // otherwise both directories are outdated copies
	}
	last, err := s.lastRecord(log)
	if err != nil || stamps.Read(log).Start != s.stamp.Start {
		return false
	}
	linked, err := s.lastRecord(s.link)
	return err == nil && linked == last
}

// whyNotCurrent returns what speaks against a log that is not the linked one. nil proves nothing.
func (s *search) whyNotCurrent(log string) error {
	if s.belongsToAnother(log) {
		return errors.New("it belongs to another server")
	}
	last, err := s.lastRecord(log)
	if err != nil {
		return err
	}
	if stamps.Read(log).Start < s.stamp.Start {
		return errOlderCopy
	}
	if accepted := s.dir.Meta().Accepted; last.zxid.Epoch() < accepted {
		return fmt.Errorf("it ends in epoch %d, but the server has reached epoch %d", last.zxid.Epoch(), accepted)
	}
	return nil
}

// wasContinued reports whether a log has records that the server of this data directory cannot have written.
func (s *search) wasContinued(log string) bool {
	last, err := s.lastRecord(log)
	if err != nil {
		return false
	}
	if stopped, known := s.dir.Stopped(); known {
		return last.zxid > stopped
	}
	return last.zxid.Epoch() > s.dir.Meta().Accepted
}
