package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"path/filepath"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Reader reads and verifies the body of a snapshot. It returns io.EOF only if the whole file is valid.
type Reader struct {
	header    Header
	blocks    blockReader
	decoder   io.Reader
	bodyBytes int64
	bodySum   uint32
	err       error
}

// Open opens a finished snapshot.
func Open(fsys vfs.FS, dir, name string) (*Reader, error) {
	return open(fsys, path.Join(dir, name), name)
}

func open(fsys vfs.FS, file, name string) (*Reader, error) {
	f, err := fsys.Open(file)
	if err != nil {
		return nil, err
	}
	return newReader(f, filepath.Base(file), name)
}

// File has the bytes of a snapshot.
type File interface {
	io.ReaderAt
	io.Closer
	Size() (int64, error)
}

// OpenFile is Open for the snapshot as of z in a file that need not be on a disk.
func OpenFile(f File, z zxid.Zxid) (*Reader, error) { return newReader(f, Name(z), Name(z)) }

func newReader(f File, fileName, name string) (*Reader, error) {
	r := &Reader{blocks: blockReader{f: f, name: fileName}}
	if err := r.readHeader(name); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	// The decoder need not check its own checksums, because the blocks and the body have their own.
	r.decoder = s2.NewReader(&r.blocks, s2.ReaderMaxBlockSize(windowBytes), s2.ReaderAllocBlock(blockBytes), s2.ReaderIgnoreCRC())
	return r, nil
}

// readHeader reads the header.
func (r *Reader) readHeader(name string) error {
	b := &r.blocks
	var err error
	if b.size, err = b.f.Size(); err != nil {
		return err
	}
	prefix, err := b.take(prefixBytes)
	if err != nil {
		return err
	}
	n := headerSize(prefix)
	if n == 0 {
		return corruptError(b.name, 0, "not the header of a snapshot")
	}
	b.off = 0
	encoded, err := b.take(n)
	if err != nil {
		return err
	}
	if !validHeaderChecksum(encoded) {
		return corruptError(b.name, 0, "the header has a wrong checksum")
	}
	if err := formats.Check(b.name, int(binary.LittleEndian.Uint32(encoded[8:])), version); err != nil {
		return err
	}
	h, ok := decodeHeader(encoded)
	if !ok {
		return corruptError(b.name, 0, "the header has a wrong length")
	}
	if Name(h.Zxid) != name {
		return fmt.Errorf("%w: %s contains the snapshot as of %v", ErrForeign, name, h.Zxid)
	}
	r.header = h
	return nil
}

// Header returns the snapshot's header.
func (r *Reader) Header() Header { return r.header }

// Read reads from the body.
func (r *Reader) Read(p []byte) (int, error) {
	if r.err != nil {
		return 0, r.err
	}
	n, err := r.decoder.Read(p)
	r.bodyBytes += int64(n)
	r.bodySum = crc32.Update(r.bodySum, castagnoli, p[:n])
	switch {
	case errors.Is(err, io.EOF):
		err = r.verifyTrailer()
	case err != nil && r.blocks.err != nil:
		err = r.blocks.err // more specific than the decoder's error
	case err != nil:
		err = corruptError(r.blocks.name, r.blocks.off, "%v", err)
	}
	r.err = err
	return n, err
}

// verifyTrailer compares what was read with the trailer.
func (r *Reader) verifyTrailer() error {
	b := &r.blocks
	if b.err == nil {
		// The decoder may stop before it reads what follows the stream.
		if n, err := b.Read(make([]byte, 1)); n > 0 || err == nil {
			return corruptError(b.name, b.off, "there is data after the compressed stream")
		}
	}
	if !errors.Is(b.err, io.EOF) {
		return b.err
	}
	t := b.trailer
	if t.bodyBytes != r.bodyBytes || t.bodySum != r.bodySum {
		return corruptError(b.name, b.off, "the body has %d bytes, checksum %08x, want %d, %08x",
			r.bodyBytes, r.bodySum, t.bodyBytes, t.bodySum)
	}
	return io.EOF
}

// Close closes the file.
func (r *Reader) Close() error {
	if r.err == nil {
		r.err = io.ErrClosedPipe
	}
	return r.blocks.f.Close()
}

// Verify reads a whole snapshot to check it.
func Verify(fsys vfs.FS, dir, name string) error {
	_, _, err := verify(fsys, path.Join(dir, name), name)
	return err
}

func verify(fsys vfs.FS, file, name string) (h Header, size int64, err error) {
	r, err := open(fsys, file, name)
	if err != nil {
		return Header{}, 0, err
	}
	for buf := make([]byte, blockBytes); err == nil; {
		_, err = r.Read(buf)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return r.header, r.blocks.size, errors.Join(err, r.Close())
}

// blockReader returns the compressed stream, and checks each block first.
type blockReader struct {
	f       File
	name    string
	size    int64
	off     int64
	count   uint32
	buf     []byte
	unread  []byte // unread bytes of the current block
	trailer trailer
	err     error
}

// take reads the next n bytes, valid until the next call.
func (b *blockReader) take(n int) ([]byte, error) {
	if int64(n) > b.size-b.off {
		return nil, corruptError(b.name, b.off, "the file ends at byte %d, want %d more", b.size, n)
	}
	if cap(b.buf) < n {
		b.buf = make([]byte, n)
	}
	b.buf = b.buf[:n]
	if got, err := b.f.ReadAt(b.buf, b.off); got < n {
		return nil, fmt.Errorf("read %s at byte %d: %w", b.name, b.off, err)
	}
	b.off += int64(n)
	return b.buf, nil
}

func (b *blockReader) Read(p []byte) (int, error) {
	if b.err == nil && len(b.unread) == 0 {
		b.unread, b.err = b.next()
	}
	if b.err != nil {
		return 0, b.err
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

// next returns the next block, or io.EOF after a valid trailer.
func (b *blockReader) next() ([]byte, error) {
	at := b.off
	head, err := b.take(blockHeader)
	if err != nil {
		return nil, err
	}
	n, sum := binary.LittleEndian.Uint32(head), binary.LittleEndian.Uint32(head[4:])
	if n == 0 {
		b.off = at
		encoded, err := b.take(trailerBytes)
		if err != nil {
			return nil, err
		}
		t, ok := decodeTrailer(encoded)
		if !ok || t.blocks != b.count || t.fileBytes != b.size || b.off != b.size {
			return nil, corruptError(b.name, at, "the trailer is invalid")
		}
		b.trailer = t
		return nil, io.EOF
	}
	if n > blockMax {
		return nil, corruptError(b.name, at, "a block of %d bytes, at most %d", n, blockMax)
	}
	content, err := b.take(int(n))
	if err != nil {
		return nil, err
	}
	if got := blockChecksum(b.count, content); got != sum {
		return nil, corruptError(b.name, at, "block %d has checksum %08x, want %08x", b.count, got, sum)
	}
	b.count++
	return content, nil
}
