package wal

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Recovered says what Open found.
type Recovered struct {
	Last      zxid.Zxid // the last record, or the base
	Rewritten bool      // the newest segment was copied, because it was not known to be durable
	Torn      *TornTail // the removed tail, if any
}

// TornTail describes the remains of a write that a crash interrupted.
type TornTail struct {
	File   string
	Offset int64
	After  zxid.Zxid // the last record that was kept
	Reason string
	// Records is the number of records in the first frame that was removed; 0 if its header is invalid.
	Records uint32
	// Doubtful is set if the frame seems to have been written completely. Then the cause may be later damage by the
	// disk, and not a crash. Even so, the lost records are newer than the last WriteSeal.
	Doubtful bool
}

// Open opens the log in o.Dir and makes everything that it reports durable (rule sync-what-you-read).
// If it fails with ErrCorrupt, ErrMissing or ErrForeign, it has changed nothing.
func Open(fsys vfs.FS, o Options) (*Log, Recovered, error) {
	if o.ReadOnly {
		return openReadOnly(fsys, o.withDefaults())
	}
	l, err := OpenUnrepaired(fsys, o)
	if err != nil {
		return nil, Recovered{}, err
	}
	rec, err := l.Repair()
	if err != nil {
		return nil, Recovered{}, l.closeWithError(err)
	}
	return l, rec, nil
}

// scanned is what OpenUnrepaired leaves for Repair.
type scanned struct {
	scan        scanner
	names       []string
	invalidated []*segment
}

// OpenUnrepaired is the first half of Open, and changes no file. So the caller can read the log before it decides whether to call
// Repair or Close.
func OpenUnrepaired(fsys vfs.FS, o Options) (*Log, error) {
	o = o.withDefaults()
	if o.ReadOnly {
		l, _, err := openReadOnly(fsys, o)
		return l, err
	}
	l := &Log{fs: fsys, o: o}
	if o.Create {
		if err := mkdirDurably(fsys, o.Dir); err != nil {
			return nil, err
		}
	}
	names, err := fsys.List(o.Dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMissing, err)
	}
	if l.dir, err = fsys.OpenDir(o.Dir); err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	invalidated, err := l.readSegmentHeaders(names)
	if err != nil {
		return nil, l.closeWithError(err)
	}
	if len(l.segs) == 0 && !o.Create {
		err := fmt.Errorf("%w: %s has no segment files, although this server has written its transaction log there",
			ErrMissing, o.Dir)
		return nil, l.closeWithError(err)
	}
	scan := scanner{clean: o.Clean}
	if err := scan.scanAll(l); err != nil {
		return nil, l.closeWithError(err)
	}
	l.last, l.chain, l.spans, l.committed = scan.last, scan.chain, scan.spans, scan.committed
	l.landmarks = scan.landmarks
	l.unrepaired = &scanned{scan, names, invalidated}
	return l, nil
}

// Repair is the second half of Open. After an error, Close the log.
//
// Repair removes the segments that a ResetTo has invalidated; the caller of ResetTo had a snapshot that replaces them. It
// also removes a torn tail. No later frame marks that tail as durable, so the server has not acknowledged it.
func (l *Log) Repair() (Recovered, error) {
	scan, names := &l.unrepaired.scan, l.unrepaired.names
	for _, s := range l.unrepaired.invalidated {
		if err := l.fs.Remove(l.path(s.name)); err != nil {
			return Recovered{}, err
		}
	}
	for _, s := range l.segs {
		err := l.acquire(s)
		if err == nil {
			err = s.f.Sync() // an operator may have copied the files without fsyncing them
			l.release(s)
		}
		if err != nil {
			return Recovered{}, err
		}
	}
	if err := l.dir.Sync(); err != nil {
		return Recovered{}, err
	}
	if err := l.adoptSpareSegments(names); err != nil {
		return Recovered{}, err
	}
	if len(l.segs) == 0 {
		s, err := l.beginSegment(header{cluster: l.o.ClusterID, generation: l.generation + 1})
		if err == nil {
			err = l.installSegment(s)
		}
		if err != nil {
			return Recovered{}, err
		}
		l.segs = []*segment{s}
	} else if err := l.acquire(l.active()); err != nil {
		return Recovered{}, err
	}
	if scan.maybeTorn {
		// After a failed fsync before the crash, the page cache may have valid data that will never
		// reach the disk (rule failed-sync-is-final). So copy the segment to a new file.
		fresh, chain, err := l.copySegmentThrough(l.active(), scan.last)
		if err != nil {
			return Recovered{}, err
		}
		invariant.Assert(chain == scan.chain, "copying changed the chain from %016x to %016x", scan.chain, chain)
		l.release(l.active()) // on Windows, some file systems cannot replace an open file
		if err := l.installSegment(fresh); err != nil {
			return Recovered{}, err
		}
		l.segs[len(l.segs)-1], scan.seals = fresh, 0
	}
	l.noFileIdentity = vfs.IsUnlinked(l.active().f, l.path(l.active().name))
	l.durable = l.active().end
	// Write each of the trailing seals again, because an old seal that remained beyond the new end would look like a
	// torn tail.
	for range scan.seals {
		l.sealed = false
		if err := l.WriteSeal(); err != nil {
			return Recovered{}, err
		}
	}
	l.unrepaired = nil
	return Recovered{Last: l.last, Rewritten: scan.maybeTorn, Torn: scan.torn}, nil
}

// readSegmentHeaders reads the header of every segment. It returns the ones that a ResetTo invalidated, and puts
// the others into l.segs.
func (l *Log) readSegmentHeaders(names []string) (invalidated []*segment, err error) {
	for _, name := range names {
		base, ok := vfs.ParseNumberedName(segmentPrefix, name)
		if !ok || zxid.Zxid(base) < l.o.From {
			continue
		}
		s, err := l.readSegmentHeader(name, zxid.Zxid(base))
		if err != nil {
			return nil, err
		}
		l.segs = append(l.segs, s)
		l.generation = max(l.generation, s.generation)
		l.floor = max(l.floor, s.floor)
	}
	all := l.segs
	l.segs = nil
	for _, s := range all {
		if s.generation < l.floor {
			invalidated = append(invalidated, s)
		} else {
			l.segs = append(l.segs, s)
		}
	}
	return invalidated, nil
}

func (l *Log) readSegmentHeader(name string, base zxid.Zxid) (*segment, error) {
	f, err := l.fs.OpenWrite(l.path(name))
	if err != nil {
		return nil, err
	}
	h, err := readHeader(f)
	if err == nil && h.base != base {
		err = fmt.Errorf("%w: it begins after %v", errHeader, h.base)
	}
	if errors.Is(err, errHeader) {
		err = &CorruptError{File: name, After: base, Reason: err.Error()}
	}
	var none [16]byte
	if err == nil && l.o.ClusterID != none && h.cluster != none && h.cluster != l.o.ClusterID {
		err = fmt.Errorf("%w: %s belongs to cluster %x, but this server to %x; check the data directory",
			ErrForeign, name, h.cluster, l.o.ClusterID)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	return &segment{header: h, name: name, end: segmentHeader}, nil
}

// adoptSpareSegments keeps the reusable files of earlier runs and removes the others. New segments get higher generations than
// the spares, so that the old frames in a reused file are recognized as stale. A spare is a retired segment or one that
// was never installed, so no record in it is needed.
func (l *Log) adoptSpareSegments(names []string) error {
	for _, name := range names {
		digits, ok := strings.CutPrefix(name, sparePrefix)
		if !ok {
			continue
		}
		f, err := l.fs.Open(l.path(name))
		if err != nil {
			return err
		}
		h, headerErr := readHeader(f)
		size, err := f.Size()
		if err = errors.Join(err, f.Close()); err != nil {
			return err
		}
		n, numErr := strconv.Atoi(digits)
		if headerErr != nil || numErr != nil || size != l.o.SegmentBytes || len(l.spares) >= l.o.Spares {
			if err := l.fs.Remove(l.path(name)); err != nil {
				return err
			}
			continue
		}
		l.generation = max(l.generation, h.generation)
		l.spareCount = max(l.spareCount, n)
		l.spares = append(l.spares, name)
	}
	return nil
}

// closeWithError closes all files and returns err.
func (l *Log) closeWithError(err error) error {
	for _, s := range l.segs {
		if s.f != nil {
			l.release(s)
		}
	}
	return errors.Join(err, l.closeFiles())
}

func mkdirDurably(fsys vfs.FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	return fsys.SyncDir(path.Dir(dir))
}
