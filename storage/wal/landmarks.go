package wal

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// knownPositions are positions that a log remembers, so that it can recognize an earlier copy of itself even when it can no
// longer read its own records from that time. They are the base of each segment, and the first few records and the last
// record of each epoch. A copy that has run separately begins its own epoch, so it differs at one of these positions.
type knownPositions []Position

const (
	// firstRecords is how many records at the start of each epoch are landmarks. One is not enough, because the first
	// records contain no timestamp, and so can be identical in two histories.
	firstRecords = 8
	landmarksMax = 1 << 16
)

func (m *knownPositions) add(p Position) {
	if len(*m) == landmarksMax {
		*m = (*m)[1:]
	}
	*m = append(*m, p)
}

// addEpochBoundaries adds those of the records that are landmarks. The argument 'previous' is the position just before the first
// record.
func (m *knownPositions) addEpochBoundaries(previous Position, recs []record.Record) {
	if len(recs) == 0 || previous.Zxid.Counter() >= firstRecords && recs[len(recs)-1].Zxid.Epoch() == previous.Zxid.Epoch() {
		return
	}
	for _, r := range recs {
		if r.Zxid.Epoch() != previous.Zxid.Epoch() {
			m.add(previous)
		}
		previous = Position{r.Zxid, r.Chain}
		if r.Zxid.Counter() <= firstRecords {
			m.add(previous)
		}
	}
}

// isEarlierCopy reports whether the log in dir, which ends at the given zxid, has only records that this log has had.
func (m knownPositions) isEarlierCopy(fsys vfs.FS, dir string, end zxid.Zxid) (bool, error) {
	bases, err := SegmentBaseZxids(fsys, dir)
	if err != nil || len(bases) == 0 {
		return false, err
	}
	shared, err := LastPositionThrough(fsys, dir, max(slices.Max(bases), zxid.New(end.Epoch(), firstRecords)), nil)
	reachesEnd := func(p Position) bool { return p.Zxid.Epoch() == end.Epoch() && p.Zxid >= end }
	return err == nil && slices.Contains(m, shared) && slices.ContainsFunc(m, reachesEnd), err
}
