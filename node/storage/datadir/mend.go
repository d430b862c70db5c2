package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// Check reads the identity and the promises from the disk, and returns their damage. Any goroutine may call it.
func (d *Dir) Check() error {
	identity := d.check(IdentityFile, 0, identityBytes, func(b []byte) bool {
		_, err := decodeIdentity(b)
		return err == nil
	})
	slot := func(b []byte) bool {
		_, _, ok := decodeSlot(b)
		return ok
	}
	return errors.Join(identity, d.check(metaFileName, 0, metaBytes, slot), d.check(metaFileName, slotBytes, metaBytes, slot))
}

// check reads a part of a file. A missing file is no damage to mend: an operator is emptying the directory.
func (d *Dir) check(name string, off int64, size int, valid func([]byte) bool) error {
	f, err := d.fs.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) || vfs.Lacks(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // read only
	vfs.Evict(f, off, slotBytes)
	b := make([]byte, size)
	for range 2 { // the first read may meet a write
		if _, err = f.ReadAt(b, off); (err == nil || errors.Is(err, io.EOF)) && valid(b) {
			return nil
		}
	}
	return errors.Join(fmt.Errorf("%s is damaged at byte %d", d.path(name), off), err)
}

// Mend writes the identity and the promises again.
func (d *Dir) Mend() error {
	if d.failed != nil {
		return d.failed
	}
	if err := vfs.WriteFile(d.fs, d.path(IdentityFile), d.Identity().encode()); err != nil {
		return fmt.Errorf("write the identity: %w", err)
	}
	b := make([]byte, metaBytes)
	_, _ = d.meta.f.ReadAt(b, (1-d.meta.next)*slotBytes) // if it fails, the slot is not valid
	if _, _, ok := decodeSlot(b); !ok {
		d.meta.next = 1 - d.meta.next
	}
	return d.meta.write(d.meta.now)
}
