package places

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/stamps"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/node/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// hasHadLog reports whether the server may have logged a record, which it does only after it has accepted an epoch.
func (s *search) hasHadLog() bool { return s.dir != nil && s.dir.Meta().Accepted > 0 }

// end reads a whole log, so a start calls it only if there are two, or if the stamps disagree.
func (s *search) end(log string) disk.LogEnd {
	log = resolved(log)
	if _, read := s.ends[log]; !read {
		s.ends[log] = disk.ReadLogEnd(vfs.OS{}, s.Data, log)
	}
	return s.ends[log]
}

// age says how a log relates to the last run of the data directory.
type age int

const (
	behind    age = iota // it lacks records of that run, or is unreadable
	doubtful             // it lacks the run's last epoch, which need not have had a record
	plausible            // the run has crashed, so nothing says where its log ended
	current              // it ends where the run has stopped
	ahead                // a later run has used it
)

// ageOf asks the records first, and then the stamps. The error says what speaks against using the log.
func (s *search) ageOf(log string) (age, error) {
	end, meta := s.end(log), s.dir.Meta()
	epoch, start := end.Last.Zxid.Epoch(), stamps.Read(log).Start
	stoppedAt, stopIsKnown := s.dir.Stopped()
	if errors.Is(end.Err, disk.ErrTwoHistories) { // its advice assumes that this is the right log
		end.Err = fmt.Errorf("it ends with %s, and does not fit the newest snapshot", lastWrite(log))
	}
	switch {
	case stopIsKnown && end.Last.Zxid > stoppedAt, !stopIsKnown && epoch > meta.Accepted:
		return ahead, end.Err
	case end.Err != nil:
		return behind, end.Err
	case stopIsKnown && end.Last.Zxid == stoppedAt:
		return current, nil
	case start < s.stamp.Start && (start > 0 || epoch < meta.Accepted): // a move of only the records leaves the stamp behind
		return behind, errors.New("it is a copy from before the server's last start")
	case epoch == meta.Accepted && meta.PromisedTo == s.Server: // an epoch ends with its leader's run
		return plausible, nil
	case start > s.stamp.Start:
		return ahead, nil
	case epoch < meta.Accepted:
		return doubtful, fmt.Errorf("it ends in epoch %d, but the server has reached epoch %d", epoch, meta.Accepted)
	}
	return plausible, nil
}

func (s *search) is(log string, want age) bool {
	got, _ := s.ageOf(log)
	return got == want
}

// isUnrelated reports whether a log has never been this server's. Only stamps tell the members of one cluster apart.
func (s *search) isUnrelated(log string) bool {
	if stamps.Read(log).IsUnrelatedTo(s.stamp) || errors.Is(s.end(log).Err, wal.ErrForeign) {
		return true
	}
	// A first segment does not name its cluster, but its first record does.
	own, _ := wal.Find(vfs.OS{}, s.link, zxid.New(1, 0), nil)
	other, _ := wal.Find(vfs.OS{}, log, zxid.New(1, 0), nil)
	return own.Zxid == other.Zxid && own.Chain != other.Chain
}
