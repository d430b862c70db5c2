package snapshot

import (
	"errors"
	"io"

	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// Evict makes the next reads show what the disk has, and not the system's cache.
func (r *Reader) Evict() { vfs.Evict(r.blocks.f, 0, r.blocks.size) }

// Skip passes about size bytes of the file and compares their checksums. It returns how many, and 0 at the end of a valid file.
// That is much faster than Read, which cannot be used afterwards.
func (r *Reader) Skip(size int64) (read int64, err error) {
	b := &r.blocks
	from := b.off
	for b.err == nil && b.off-from < size {
		_, b.err = b.next()
	}
	if errors.Is(b.err, io.EOF) && b.off == b.size {
		return b.off - from, nil
	}
	return b.off - from, b.err
}
