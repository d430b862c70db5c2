package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// ErrEmptied says that the directory of a running server is no longer its own. The server then writes nothing there,
// because an operator may have emptied it on purpose.
var ErrEmptied = errors.New("the data directory was emptied, moved or replaced while the server ran")

// VerifyMetadataFiles reads the identity and meta files from the disk. It returns an error if they are damaged, or if the snapshot
// directory or the lock file is missing. Any goroutine may call it.
func (d *Dir) VerifyMetadataFiles() error {
	own := d.Identity()
	identity := d.verifyFileRange(IdentityFile, 0, identityBytes, func(b []byte) bool {
		found, err := decodeIdentity(b)
		return err == nil && found.Incarnation == own.Incarnation
	})
	written := d.meta.written.Load()
	slot := func(b []byte) bool {
		generation, _, ok := decodeSlot(b)
		// A slot with a lower generation means that an older copy has replaced the file.
		return ok && generation >= written
	}
	all := errors.Join(identity, d.verifyFileRange(metaFileName, 0, metaBytes, slot), d.verifyFileRange(metaFileName, slotBytes, metaBytes, slot))
	if _, err := d.fs.Stat(d.SnapDir()); errors.Is(err, fs.ErrNotExist) {
		all = errors.Join(all, err)
	}
	if d.lostLock() {
		all = errors.Join(all, fmt.Errorf("%s was deleted or replaced", d.path(lockFile)))
	}
	return all
}

// verifyFileRange reads a part of a file from the disk. It returns an error unless the given function accepts the bytes.
func (d *Dir) verifyFileRange(name string, off int64, size int, valid func([]byte) bool) error {
	f, err := d.fs.Open(d.path(name))
	if vfs.IsOutOfResources(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // read only
	vfs.EvictFromPageCache(f, off, slotBytes)
	b := make([]byte, size)
	for range 2 { // the first read may race with a write
		if _, err = f.ReadAt(b, off); (err == nil || errors.Is(err, io.EOF)) && valid(b) {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s is damaged at byte %d", d.path(name), off), err)
}

func (d *Dir) lostLock() bool {
	return !d.noFileIdentity && vfs.IsUnlinked(*d.lock.Load(), d.path(lockFile))
}

// RelockIfStillOwned makes sure that the directory is still this server's, before a file is created in place of a deleted one. It
// does nothing while the lock file is still in place. If that file was deleted or replaced, RelockIfStillOwned takes the lock
// again. It returns ErrEmptied instead if the identity is missing, damaged or another directory's, or if the directory
// now has the files of another run of the server.
func (d *Dir) RelockIfStillOwned() error {
	if !d.lostLock() {
		return nil
	}
	b, err := vfs.ReadFile(d.fs, d.path(IdentityFile), slotBytes)
	if vfs.IsOutOfResources(err) {
		return err
	}
	if found, err := decodeIdentity(b); err != nil || found.Incarnation != d.Identity().Incarnation {
		return fmt.Errorf("%w: %s", ErrEmptied, d.dir)
	}
	metas, err := d.readMetaSlots()
	if vfs.IsOutOfResources(err) {
		return err
	}
	if slices.ContainsFunc(metas, d.isOfAnotherRun) {
		return fmt.Errorf("%w: %s now has the files of another run, for example on a disk that was mounted late; the server has "+
			"not changed them, and its next start uses them", ErrEmptied, d.dir)
	}
	lock, err := d.fs.Lock(d.path(lockFile))
	if err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	return (*d.lock.Swap(&lock)).Close()
}

// isOfAnotherRun reports whether m must come from another run of the server, because it is neither the current Meta of
// this directory nor an earlier one.
func (d *Dir) isOfAnotherRun(m Meta) bool {
	own := d.meta.current
	hasUnknownStop := m.Boots == own.Boots && m.Clean && !own.Clean
	return m.Accepted > own.Accepted || m.Boots > own.Boots || hasUnknownStop
}

// RewriteMetadataFiles rewrites the identity and meta files, and creates the snapshot directory if it is missing.
func (d *Dir) RewriteMetadataFiles() error {
	if d.failed != nil {
		return d.failed
	}
	if err := d.RelockIfStillOwned(); err != nil {
		return err
	}
	if err := d.fs.MkdirAll(d.SnapDir()); err != nil { // WriteFile below fsyncs the parent directory
		return err
	}
	if err := vfs.WriteFile(d.fs, d.path(IdentityFile), d.Identity().encode()); err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	b := make([]byte, metaBytes)
	_, _ = d.meta.f.ReadAt(b, (1-d.meta.next)*slotBytes) // if the read fails, the slot counts as invalid
	if _, _, ok := decodeSlot(b); !ok {
		d.meta.next = 1 - d.meta.next
	}
	return d.writeMeta(d.meta.current)
}

// writeMeta writes the meta file. It creates a new file if the open one was deleted or replaced
// (rule write-only-to-named-files).
func (d *Dir) writeMeta(m Meta) error {
	name := d.path(metaFileName)
	if d.meta.failed != nil || d.noFileIdentity || !vfs.IsUnlinked(d.meta.f, name) {
		return d.meta.write(m)
	}
	if err := d.RelockIfStillOwned(); err != nil {
		return err
	}
	slot := encodeSlot(d.meta.generation, d.meta.current)
	if err := vfs.WriteFile(d.fs, name, append(slot, slot...)); err != nil {
		return fmt.Errorf("write meta: %w", err)
	}
	f, err := d.fs.OpenWrite(name)
	if err != nil {
		return fmt.Errorf("write meta: %w", err)
	}
	_ = d.meta.f.Close() // the old file is no longer needed
	d.meta.f = f
	return d.meta.write(m)
}
