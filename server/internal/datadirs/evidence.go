package datadirs

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/files/dirowner"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// hasAcceptedEpoch reports whether the server may have logged a record, which it does only after it has accepted an epoch.
func (s *logLocator) hasAcceptedEpoch() bool { return s.dir != nil && s.dir.Meta().Accepted > 0 }

// logEnd returns where a log ends. It reads the whole log, so a start calls it only if there are two logs, or if their
// stamps (see the package comment) disagree.
func (s *logLocator) logEnd(log string) disk.LogEnd {
	log = resolveSymlinks(log)
	if _, read := s.ends[log]; !read {
		s.ends[log] = disk.InspectLog(vfs.OS{}, s.Data, log)
	}
	return s.ends[log]
}

// logFreshness says how a log relates to the last run of the data directory.
type logFreshness int

const (
	behind    logFreshness = iota // it lacks records of that run, or is unreadable
	doubtful                      // it lacks the run's last epoch, which need not have had a record
	plausible                     // the run has crashed, so nothing says where its log ended
	current                       // it ends where the run has stopped
	ahead                         // a later run has used it
)

// freshnessOf compares a log with the data directory's last run. The error says why using the log could lose writes.
//
// It trusts the log's records more than its stamp, the small file that counts the server's starts, because an operator
// may have moved the records without the stamp.
func (s *logLocator) freshnessOf(log string) (logFreshness, error) {
	end, meta := s.logEnd(log), s.dir.Meta()
	epoch, start := end.Last.Zxid.Epoch(), dirowner.Read(log).Start
	stoppedAt, stopIsKnown := s.dir.LastCleanStop()
	if errors.Is(end.Err, disk.ErrTwoHistories) { // that error's advice assumes that this is the right log, which is still in question
		end.Err = fmt.Errorf("it ends with %s, and does not fit the newest snapshot", describeLastWrite(log))
	}
	switch {
	case stopIsKnown && end.Last.Zxid > stoppedAt, !stopIsKnown && epoch > meta.Accepted:
		// This directory cannot have written the last record: the record follows its clean stop, or has an epoch that it never accepted.
		return ahead, end.Err
	case end.Err != nil:
		// A log that cannot be read to its end proves nothing, so assume the worst.
		return behind, end.Err
	case stopIsKnown && end.Last.Zxid == stoppedAt:
		// The log ends with the zxid that the clean stop has recorded, so nothing is missing.
		return current, nil
	case start < s.stamp.Start && (start > 0 || epoch < meta.Accepted):
		// The log has missed a start. A missing stamp (start 0) is not enough to show that, because the operator may have moved
		// only the records. In that case, the log must also lack the last epoch.
		return behind, errors.New("it is a copy from before the server's last start")
	case epoch == meta.Accepted && meta.PromisedTo == s.Server:
		// This server led the log's last epoch. A leader that restarts begins a new epoch, so no later run has added a record,
		// whatever the stamps say.
		return plausible, nil
	case start > s.stamp.Start:
		// A follower can continue an epoch after a restart, so only the stamp shows that a copy of this directory has run since.
		return ahead, nil
	case epoch < meta.Accepted:
		// The server may have accepted the epoch without logging a record, or this may be an old copy. The error keeps the server
		// from switching to this log.
		return doubtful, fmt.Errorf("it ends in epoch %d, but the server has reached epoch %d", epoch, meta.Accepted)
	}
	// The log has the last epoch, and no stamp contradicts it. After a crash, no better evidence exists.
	return plausible, nil
}

func (s *logLocator) hasFreshness(log string, want logFreshness) bool {
	got, _ := s.freshnessOf(log)
	return got == want
}

// isForeignLog reports whether a log has never been this server's. The records show only whether it belongs to another
// cluster, so the stamps are needed to recognize the log of another member.
func (s *logLocator) isForeignLog(log string) bool {
	if dirowner.Read(log).IsUnrelatedTo(s.stamp) || errors.Is(s.logEnd(log).Err, wal.ErrForeign) {
		return true
	}
	// A first segment does not name its cluster, but its first record does.
	own, _ := wal.LastPositionThrough(vfs.OS{}, s.link, zxid.New(1, 0), nil)
	other, _ := wal.LastPositionThrough(vfs.OS{}, log, zxid.New(1, 0), nil)
	return own.Zxid == other.Zxid && own.Chain != other.Chain
}
