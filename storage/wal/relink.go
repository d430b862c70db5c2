package wal

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// IsActiveSegmentUnlinked reports whether the active segment's file was deleted or replaced, so that further records would be lost
// with the process. Call it before every change that will be acknowledged, and call RecreateActiveSegment if it returns true
// (rule write-only-to-named-files).
func (l *Log) IsActiveSegmentUnlinked() bool {
	if l.failed != nil || l.noFileIdentity {
		return false
	}
	active := l.active()
	if active.name != l.activePath.name {
		l.activePath.name = active.name
		l.activePath.path = l.path(active.name)
	}
	return vfs.IsUnlinked(active.f, l.activePath.path)
}

// DetectTruncation reports whether the active segment's file has become shorter, and notes that as damage. Further writes
// would succeed, but a restarted server could not read them. Call it before every change that will be acknowledged, and
// call RollIfDamaged if it returns true.
func (l *Log) DetectTruncation() bool {
	if l.failed != nil {
		return false
	}
	active := l.active()
	size, due := vfs.SizeIfCheckDue(active.f)
	if !due {
		return active.cutShort
	}
	if expected := max(active.size, active.end); size < expected {
		l.noteDamage(active, fmt.Errorf("%s was cut from %d to %d bytes while this server had it open", active.name, expected, size))
		active.cutShort = true
	}
	active.size = max(active.size, size)
	return active.cutShort
}

// DetectDeletedSegments checks that the files of all segments before the active one still exist. It notes each missing file as
// damage, which Damage then reports.
func (l *Log) DetectDeletedSegments() {
	l.mu.Lock()
	older := slices.Clone(l.segs[:len(l.segs)-1])
	l.mu.Unlock()
	// A log archive calls this every second, and may have thousands of files on a network file system, so list the
	// directory once instead of looking up every file. If the listing fails, the loop below looks up each file after
	// all.
	listed, _ := l.fs.List(l.o.Dir)
	for _, s := range older {
		if _, found := slices.BinarySearch(listed, s.name); found {
			continue
		}
		_, err := l.fs.Stat(l.path(s.name))
		l.noteDamage(s, err)
	}
}

func (l *Log) isUnlinked(f vfs.File, name string) bool {
	return !l.noFileIdentity && vfs.IsUnlinked(f, l.path(name))
}

func errUnlinked(name string) error {
	return fmt.Errorf("%s was deleted or replaced while this server had it open", name)
}

// RecreateActiveSegment copies the active segment, which is still open, to a new file that gets the segment's name, and creates the
// log's directory if that is missing. The segment counts as damaged, because older segments may have been deleted too,
// and only a snapshot can replace them. As with Append, the log stays usable if the disk is full.
//
// It replaces any file that now has the segment's name, so the caller must first check that WasReplacedOnDisk returns
// false.
func (l *Log) RecreateActiveSegment() error {
	old := l.active()
	l.noteDamage(old, errUnlinked(old.name))
	if err := l.reopenDir(); err != nil {
		return fmt.Errorf("%w, and its directory cannot be used: %w", errUnlinked(old.name), err)
	}
	if err := l.prepareSpareSegment(); err != nil {
		return err
	}
	fresh, _, err := l.copySegmentThrough(old, l.last)
	if vfs.IsOutOfResources(err) {
		return err
	}
	if err != nil {
		return l.rotate() // the old segment cannot be copied, because its content is damaged too
	}
	if err := l.installSegment(fresh); err != nil {
		return l.failPermanently("replace "+old.name, err)
	}
	fresh.damage = errUnlinked(old.name)
	l.mu.Lock()
	l.segs[len(l.segs)-1] = fresh
	l.mu.Unlock()
	l.release(old)
	l.durable = fresh.end
	l.sealed = false
	l.partialWriteEnd = 0
	return nil
}

// reopenDir opens Log.dir again by its path, and creates the directory if it is missing.
func (l *Log) reopenDir() error {
	if err := mkdirDurably(l.fs, l.o.Dir); err != nil {
		return err
	}
	dir, err := l.fs.OpenDir(l.o.Dir)
	if err != nil {
		return err
	}
	old := l.dir
	l.dir = dir
	return old.Close()
}

// dropUnlinkedSpare forgets the file of the next segment if it was deleted or replaced since it was opened.
func (l *Log) dropUnlinkedSpare() error {
	if l.next.f == nil || !l.isUnlinked(l.next.f, l.next.name) {
		return nil
	}
	gone := l.next.f
	l.next = spare{}
	return gone.Close()
}
