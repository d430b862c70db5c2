package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Position identifies a record and all before it. The zero value is the beginning of every history.
type Position struct {
	Zxid  zxid.Zxid
	Chain uint64
}

// SegmentBaseZxids returns the bases of all segment files in a directory, oldest first. A base is the zxid before a segment's
// first record. It opens no file.
func SegmentBaseZxids(fsys vfs.FS, dir string) (bases []zxid.Zxid, err error) {
	names, err := segmentNames(fsys, dir)
	for _, name := range names {
		base, _ := vfs.ParseNumberedName(segmentPrefix, name)
		bases = append(bases, zxid.Zxid(base))
	}
	return bases, err
}

// LastPositionThrough returns the last readable position at or before z in the files of a log, or the zero Position if there is none.
// It reads only one segment, and passes that segment's records up to z to the given function, which may be nil.
func LastPositionThrough(fsys vfs.FS, dir string, z zxid.Zxid, visit func(record.Record)) (Position, error) {
	bases, err := SegmentBaseZxids(fsys, dir)
	bases = slices.DeleteFunc(bases, func(base zxid.Zxid) bool { return base > z })
	if err != nil || len(bases) == 0 {
		return Position{}, err
	}
	f, err := fsys.Open(path.Join(dir, segmentName(slices.Max(bases))))
	if err != nil {
		return Position{}, err
	}
	defer f.Close() //nolint:errcheck // read only

	h, _ := readHeader(f) // zero if it is damaged
	found := Position{h.base, h.chain}
	s := salvager{fn: func(r record.Record) error {
		if r.Zxid > z {
			return fs.SkipAll
		}
		found = Position{r.Zxid, r.Chain}
		if visit != nil {
			visit(r)
		}
		return nil
	}}
	if err := s.read(f, 0); err != nil && !errors.Is(err, fs.SkipAll) {
		return Position{}, err
	}
	return found, nil
}

// HasPosition reports whether p is the log's base or one of its records. It compares the chain hash too, because two copies of
// a log that have run separately can use the same zxid for different records.
func (l *Log) HasPosition(p Position) (bool, error) {
	l.mu.Lock()
	holds, last := l.contains(p.Zxid), Position{l.last, l.chain}
	l.mu.Unlock()
	if !holds || p.Zxid == last.Zxid {
		return p == last, nil
	}
	raw, err := l.Read(p.Zxid, 1, nil)
	if err != nil || len(raw) == 0 {
		return false, err
	}
	next := record.View(raw)
	return next.Chain == record.NextChain(p.Chain, next.Zxid, next.Kind, next.Body()), nil
}

// WasReplacedOnDisk reports whether the log's directory has the files of another log now, for example because a disk was
// mounted there. The log must not be changed in that case, because it removes and replaces files by name, and would
// destroy the other log's files (rule destroy-nothing-unread). If the files are a copy of this log, WasReplacedOnDisk
// returns false.
func (l *Log) WasReplacedOnDisk() (bool, error) {
	l.mu.Lock()
	active, known := l.active(), l.landmarks
	if l.noFileIdentity || active.f == nil {
		l.mu.Unlock()
		return false, nil
	}
	active.users++
	l.mu.Unlock()
	defer l.release(active)

	named, elsewhere := vfs.NameLeadsToFile(active.f, l.path(active.name))
	if named {
		return false, nil
	}
	end, err := LastPositionThrough(l.fs, l.o.Dir, math.MaxUint64, nil)
	if errors.Is(err, fs.ErrNotExist) || err == nil && end == (Position{}) {
		return false, nil
	}
	var isCopy bool
	if err == nil && end.Zxid >= active.base {
		if isCopy, err = l.HasPosition(end); err == nil {
			return !isCopy, nil
		}
	} else if err == nil {
		// The files in the directory end before the active segment. Log.HasPosition cannot be used, because it would open an
		// earlier segment by its name, which may now lead to the other log. Compare the files with the remembered
		// landmarks instead.
		if isCopy, err = known.isEarlierCopy(l.fs, l.o.Dir, end.Zxid); isCopy {
			return false, nil
		}
	}
	if vfs.IsOutOfResources(err) {
		return false, fmt.Errorf("read the files in %s: %w", l.o.Dir, err)
	}
	// Nothing proves that the files are a copy of this log. If this log's file still exists elsewhere, report it as
	// supplanted: the process then ends, and both logs survive. If the file was deleted, this process holds the last
	// reference to it, and must keep running.
	return elsewhere, nil
}
