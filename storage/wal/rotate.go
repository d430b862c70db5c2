package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// PreallocateNextSegment prepares the next segment once the active one is half full. If the disk is full, it
// fails long before a write would (rule foresee-a-full-disk); the server then steps down and may
// call it again later. Call it after each Sync; it is cheap if there is nothing to do.
func (l *Log) PreallocateNextSegment() error {
	if l.failed != nil {
		return l.failed
	}
	if l.active().end < l.o.SegmentBytes/2 || l.next.f != nil {
		return nil
	}
	return l.prepareSpareSegment()
}

// spare is the file of the next segment.
type spare struct {
	name string
	f    vfs.File
}

// prepareSpareSegment opens a spare file, and creates it if there is none. Only this step of a change needs disk space
// and a file descriptor. If it fails, nothing has changed yet, and the caller may try again later.
func (l *Log) prepareSpareSegment() error {
	if err := l.dropUnlinkedSpare(); err != nil || l.next.f != nil {
		return err
	}
	for n := len(l.spares); n > 0; n-- {
		name := l.spares[n-1]
		f, err := l.fs.OpenWrite(l.path(name))
		if errors.Is(err, vfs.ErrInUse) {
			l.abandonSpareSegment(name)
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("prepare the next log segment: %w", err)
		}
		l.spares = l.spares[:n-1]
		if err == nil {
			l.next = spare{name, f}
			return nil
		}
	}
	var err error
	l.next, err = l.createSpare()
	return err
}

// createSpare creates a file with the size of a segment.
func (l *Log) createSpare() (spare, error) {
	l.spareCount++
	name := fmt.Sprintf("%s%d", sparePrefix, l.spareCount)
	f, err := l.fs.Create(l.path(name))
	if err != nil {
		return spare{}, fmt.Errorf("prepare the next log segment: %w", err)
	}
	if err = f.Preallocate(l.o.SegmentBytes); err == nil {
		err = f.Sync()
	}
	if err != nil {
		err = errors.Join(err, f.Close(), l.fs.Remove(l.path(name)))
		return spare{}, fmt.Errorf("prepare the next log segment of %d bytes: %w", l.o.SegmentBytes, err)
	}
	return spare{name, f}, nil
}

// beginSegment turns a spare file into a segment. The segment becomes part of the log only when Log.installSegment is called.
func (l *Log) beginSegment(h header) (*segment, error) {
	if err := l.prepareSpareSegment(); err != nil {
		return nil, err
	}
	next := l.next
	if _, err := next.f.WriteAt(h.encode(), 0); err != nil {
		return nil, err
	}
	l.next, l.generation = spare{}, h.generation
	l.mu.Lock()
	l.landmarks.add(Position{h.base, h.chain})
	l.mu.Unlock()
	return &segment{header: h, name: next.name, f: next.f, end: segmentHeader, users: 1}, nil
}

// installSegment makes a segment durable, and then atomically part of the log. If the log has a segment with the same base, s
// replaces it. The directory is fsynced before any record in the segment can be acknowledged
// (rule durable-before-heard). If it fails, it closes the segment's file.
//
// Replacing a segment loses nothing: the old segment either has no records (rotate), or was copied into s (copySegmentThrough), or
// is being discarded by TruncateAfter or ResetTo.
func (l *Log) installSegment(s *segment) error {
	err := s.f.Sync()
	if err == nil {
		err = l.renameToSegmentName(s)
	}
	if err == nil {
		s.name = segmentName(s.base)
		err = l.dir.Sync()
	}
	if err != nil {
		err = errors.Join(err, s.f.Close())
	}
	return err
}

// withoutSpareName replaces the name of a spare file in an error by the log's directory. An open segment reports errors
// under the name with which it was opened, but installSegment has renamed the file since, so that name would mislead.
func withoutSpareName(err error) error {
	failed, ok := err.(*fs.PathError) //nolint:errorlint // the text of a wrapped error can no longer change
	if !ok || !strings.HasPrefix(filepath.Base(failed.Path), sparePrefix) {
		return err
	}
	return &fs.PathError{Op: failed.Op, Path: filepath.Dir(failed.Path), Err: failed.Err}
}

// rotate begins a new active segment.
func (l *Log) rotate() error {
	if err := l.prepareSpareSegment(); err != nil {
		return err // nothing was written, so the log stays usable
	}
	if err := l.fsyncFrames(); err != nil {
		return err
	}
	s, err := l.beginSegment(header{
		cluster:    l.o.ClusterID,
		generation: l.generation + 1,
		floor:      l.floor,
		base:       l.last,
		chain:      l.chain,
	})
	if err == nil {
		err = l.installSegment(s)
	}
	if err != nil {
		return l.failPermanently("begin a log segment", err)
	}
	full := l.active()
	l.mu.Lock()
	if full.base == s.base { // the old segment had no records, and the new file has replaced it
		l.segs = l.segs[:len(l.segs)-1]
	}
	l.segs = append(l.segs, s)
	l.mu.Unlock()
	l.release(full)
	l.durable, l.sealed, l.partialWriteEnd = s.end, false, 0
	return nil
}

// removeOrRecycle removes the file of a segment that is no longer part of the log, or keeps it for reuse if
// it has no readers. The caller fsyncs the directory. TruncateAfter, ResetTo and TrimThrough say why its records are not needed.
func (l *Log) removeOrRecycle(s *segment) error {
	size, err := l.fs.Stat(l.path(s.name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	l.mu.Lock()
	reuse := s.users == 0 && s.damage == nil && size == l.o.SegmentBytes && len(l.spares) < l.o.Spares
	l.mu.Unlock()
	if !reuse {
		return l.fs.Remove(l.path(s.name))
	}
	l.spareCount++
	spare := fmt.Sprintf("%s%d", sparePrefix, l.spareCount)
	if err := l.fs.Rename(l.path(s.name), l.path(spare)); err != nil {
		return err
	}
	l.spares = append(l.spares, spare)
	l.mu.Lock()
	l.stats.Recycled++
	l.mu.Unlock()
	return nil
}
