package snapshot

import (
	"errors"
	"io"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// CheckHeaderAndTrailer reads only the header and the trailer of a snapshot. That is quick, and finds a file that was deleted,
// emptied or cut short.
func CheckHeaderAndTrailer(fsys vfs.FS, dir, name string) error {
	r, err := Open(fsys, dir, name)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // read only
	b := &r.blocks
	b.off = max(b.off, b.size-trailerBytes)
	at := b.off
	last, err := b.take(trailerBytes)
	if err != nil {
		return err
	}
	if t, ok := decodeTrailer(last); !ok || t.fileBytes != b.size {
		return corruptError(b.name, at, "the trailer is invalid")
	}
	return nil
}

// VerifyChecksums reads about the given number of bytes and verifies their checksums, without decompressing them. It returns how
// many bytes it has read, which is 0 at the end of a valid file. It is much faster than Read. After a call of VerifyChecksums,
// Read cannot be used.
func (r *Reader) VerifyChecksums(size int64) (read int64, err error) {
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
