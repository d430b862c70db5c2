package wal

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// On Windows, a file cannot be renamed or removed while another program, such as a backup tool, has it open. That loses
// nothing, so the log works around such a file.

// removeObsoleteSegments retires the obsolete segments. If one is in use, it and the later ones stay for the next
// call, and the log remains usable.
func (l *Log) removeObsoleteSegments() error {
	for len(l.obsolete) > 0 {
		// Remove one at a time, because a crash must not restore an older segment without the next one.
		err := l.removeOrRecycle(l.obsolete[0])
		if errors.Is(err, vfs.ErrInUse) {
			return fmt.Errorf("trim the log: %w", err)
		}
		if err == nil {
			err = l.dir.Sync()
		}
		if err != nil {
			return l.failPermanently("trim the log", err)
		}
		l.obsolete = slices.Delete(l.obsolete, 0, 1)
	}
	return nil
}

// renameToSegmentName gives a new, durable segment its final name. Until then, its file has the name of a spare. If another
// program has the spare file open, a copy of it gets the final name, and the next purge removes the spare.
func (l *Log) renameToSegmentName(s *segment) error {
	name := segmentName(s.base)
	err := l.fs.Rename(l.path(s.name), l.path(name))
	if errors.Is(err, vfs.ErrInUse) {
		if err = l.moveToNewFile(s); err == nil {
			err = l.fs.Rename(l.path(s.name), l.path(name))
		}
	}
	// If an obsolete file had this name, the rename has replaced it, so purge must not remove that name any more.
	if err == nil {
		l.obsolete = slices.DeleteFunc(l.obsolete, func(old *segment) bool { return old.name == name })
	}
	return err
}

// moveToNewFile copies a segment that is not installed yet to a new spare file, durably.
func (l *Log) moveToNewFile(s *segment) error {
	fresh, err := l.createSpare()
	if err != nil {
		return err
	}
	if _, err = io.Copy(io.NewOffsetWriter(fresh.f, 0), io.NewSectionReader(s.f, 0, s.end)); err == nil {
		err = fresh.f.Sync()
	}
	if err != nil {
		return errors.Join(err, fresh.f.Close())
	}
	_ = s.f.Close() // the copy has its content
	l.abandonSpareSegment(s.name)
	s.name, s.f = fresh.name, fresh.f
	return nil
}

// abandonSpareSegment stops using a spare file that another program has open, and lets the next purge remove it.
func (l *Log) abandonSpareSegment(name string) { l.obsolete = append(l.obsolete, &segment{name: name}) }

// CanTrimThrough reports whether TrimThrough would remove a segment.
func (l *Log) CanTrimThrough(z zxid.Zxid) bool { return len(l.segs) > 1 && l.segs[1].base <= z }

// RemoveSpareSegment removes one of the files that wait for reuse, and reports whether it has. No record in such a file is needed.
func (l *Log) RemoveSpareSegment() bool {
	if len(l.spares) == 0 || l.fs.Remove(l.path(l.spares[0])) != nil {
		return false
	}
	l.spares = l.spares[1:]
	return true
}
