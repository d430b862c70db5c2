package disk

import (
	"errors"
	"path"

	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Scrub reads stored files piece by piece, so that damage is found before they are needed. Disk.Damage reports it.
type Scrub struct {
	d           *Disk
	full        bool // read all files, and bypass the page cache
	started     bool
	snapshots   []*snapshotCheck  // those still to be read; the first one may have begun
	logPosition wal.ScrubPosition // how far the log has been read
}

// ScrubAll begins to read all files.
func (d *Disk) ScrubAll() *Scrub { return &Scrub{d: d, full: true} }

// ScrubSnapshot begins to read one snapshot, as it would be sent.
func (d *Disk) ScrubSnapshot(z zxid.Zxid) *Scrub {
	return &Scrub{d: d, started: true, snapshots: []*snapshotCheck{{d: d, zxid: z}}}
}

// scrubBytes is about how much one call of Scrub.Step reads.
const scrubBytes = 256 << 10

// Step reads the next piece, and returns its size.
func (s *Scrub) Step() (read int64, done bool) {
	switch {
	case !s.started:
		s.begin()
	case len(s.snapshots) > 0:
		read = s.stepSnapshot()
	case s.full:
		s.logPosition, read = s.d.log.Scrub(s.logPosition, scrubBytes)
		done = read == 0
	default:
		done = true
	}
	return read, done
}

func (s *Scrub) begin() {
	d := s.d
	s.started = true
	d.recordDirDamage()
	newest := d.NewestSnapshotIfIntact()
	if newest != 0 {
		s.snapshots = append(s.snapshots, d.newSnapshotCheck(newest)) // even if the file is missing
	}
	names, _ := d.opt.FS.List(d.dir.SnapDir()) // after an error, the next scrub tries again
	for _, name := range names {
		if z, ok := snapshot.ParseName(name); ok && z != newest && z != 0 {
			s.snapshots = append(s.snapshots, d.newSnapshotCheck(z))
		}
	}
}

func (s *Scrub) stepSnapshot() int64 {
	read, done := s.snapshots[0].step()
	if done {
		s.snapshots = s.snapshots[1:]
	}
	return read
}

// Close ends a scrub that is not done.
func (s *Scrub) Close() {
	if len(s.snapshots) > 0 {
		s.snapshots[0].close()
	}
}

// snapshotCheck verifies one snapshot piece by piece, and notes any damage.
type snapshotCheck struct {
	d         *Disk
	zxid      zxid.Zxid
	skipCache bool // read what the disk has, which may differ from the page cache
	open      *snapshot.Reader

	passed bool
	err    error // why it has not passed
}

func (d *Disk) newSnapshotCheck(z zxid.Zxid) *snapshotCheck {
	return &snapshotCheck{d: d, zxid: z, skipCache: true}
}

func (c *snapshotCheck) path() string { return path.Join(c.d.dir.SnapDir(), snapshot.Name(c.zxid)) }

// step reads the next piece, and returns its size. It gives up a snapshot that was removed, so that its space becomes free.
func (c *snapshotCheck) step() (read int64, done bool) {
	var err error
	if c.open == nil {
		err = c.begin()
	} else {
		_, err = c.d.opt.FS.Stat(c.path())
	}
	if err == nil {
		read, err = c.open.VerifyChecksums(scrubBytes)
	}
	if err == nil && read > 0 {
		return read, false
	}
	c.passed, c.err = err == nil, err
	c.d.noteSnapshotReadError(c.zxid, err)
	c.close()
	return read, true
}

func (c *snapshotCheck) begin() (err error) {
	d := c.d
	if c.skipCache {
		if err := evictFromPageCache(d.opt.FS, c.path()); err != nil {
			return err
		}
	}
	c.open, err = snapshot.Open(d.readers.track(d.opt.FS, forCheck), d.dir.SnapDir(), snapshot.Name(c.zxid))
	return err
}

func (c *snapshotCheck) close() {
	if c.open != nil {
		_ = c.open.Close() // the file was only read, so an error loses nothing
		c.open = nil
	}
}

// evictFromPageCache drops a whole file from the page cache.
func evictFromPageCache(fsys vfs.FS, name string) error {
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	size, err := f.Size()
	vfs.EvictFromPageCache(f, 0, size)
	return errors.Join(err, f.Close())
}
