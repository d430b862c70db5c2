package zkfiles

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/adler32"
	"io"
	"strings"

	"github.com/klauspost/compress/s2"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Both kinds of files begin with a magic number, a version and the number of a database.
const (
	magicSnapshot = 0x5a4b534e // ZKSN
	magicLog      = 0x5a4b4c47 // ZKLG
	fileVersion   = 2
	headerBytes   = 16
)

func checkHeader(b []byte, magic uint32) error {
	if got := binary.BigEndian.Uint32(b); got != magic {
		return fmt.Errorf("%w: the file begins with %08x instead of %08x", ErrDamaged, got, magic)
	}
	if got := binary.BigEndian.Uint32(b[4:]); got != fileVersion {
		return fmt.Errorf("%w: unknown format version %d", ErrDamaged, got)
	}
	return nil
}

// checksumReader reads a file and computes the checksum of what it has read.
type checksumReader struct {
	r   io.Reader
	sum hash.Hash32
	at  int64
}

func (s *checksumReader) Read(p []byte) (int, error) {
	n, err := s.r.Read(p)
	_, _ = s.sum.Write(p[:n])
	s.at += int64(n)
	return n, err
}

// readSnapshot passes the content of a snapshot to a Receiver.
func (d *Directory) readSnapshot(path string, to zookeeper.Receiver) error {
	return d.withFile(path, func(f io.ReaderAt) error {
		packed := readerFrom(f, 0)
		r, err := decompressed(path, packed)
		s := &checksumReader{r: r, sum: adler32.New()}
		if err == nil {
			_, err = s.readSnapshot(to)
		}
		if err != nil {
			return errorAtOffset(path, s.at, err)
		}
		return nil
	})
}

// ReadSnapshot passes the content of a snapshot to a Receiver. It returns the snapshot's last zxid, or 0 if
// the file has none, which is so before ZooKeeper 3.6.
func ReadSnapshot(r io.Reader, to zookeeper.Receiver) (zxid int64, err error) {
	return (&checksumReader{r: r, sum: adler32.New()}).readSnapshot(to)
}

func (s *checksumReader) readSnapshot(to zookeeper.Receiver) (zxid int64, err error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(s, header[:]); err != nil {
		return 0, fmt.Errorf("%w: the file is too short: %w", ErrDamaged, err)
	}
	if err := checkHeader(header[:], magicSnapshot); err != nil {
		return 0, err
	}
	if err := zookeeper.ReadTree(s, to); errors.Is(err, zookeeper.ErrSnapshot) {
		return 0, fmt.Errorf("%w: %w", ErrDamaged, err)
	} else if err != nil {
		return 0, err
	}
	return s.verifyTrailer()
}

// The lengths of the parts after the tree. A seal is the checksum and the slash that end each part.
const (
	sealBytes   = 8 + 4 + 1
	digestBytes = 8 + 4 + 8
	zxidBytes   = 8
)

// verifyTrailer reads what follows the tree: a checksum of everything so far, and a slash. Newer files continue with a digest
// of the tree and with the last zxid, each followed by another checksum. Settings of ZooKeeper can turn either of these
// two parts off, and only the remaining length shows which parts are present.
func (s *checksumReader) verifyTrailer() (zxid int64, err error) {
	const longest = digestBytes + zxidBytes + 3*sealBytes
	end, err := io.ReadAll(io.LimitReader(s.r, longest+1))
	if err != nil {
		return 0, fmt.Errorf("%w: the file ends too early: %w", ErrDamaged, err)
	}
	parts := []int{0, digestBytes, zxidBytes}
	switch len(end) {
	case sealBytes:
		parts = parts[:1]
	case zxidBytes + 2*sealBytes:
		parts = []int{0, zxidBytes}
	case digestBytes + 2*sealBytes:
		parts = parts[:2]
	}
	s.r = bytes.NewReader(end)
	for _, size := range parts {
		part, seal := make([]byte, size), make([]byte, sealBytes)
		_, err := io.ReadFull(s, part)
		want := s.sum.Sum32()
		if err == nil {
			_, err = io.ReadFull(s, seal)
		}
		if err != nil {
			return 0, fmt.Errorf("%w: the file ends too early: %w", ErrDamaged, err)
		}
		if got := binary.BigEndian.Uint64(seal); got != uint64(want) || string(seal[8:]) != "\x00\x00\x00\x01/" {
			return 0, fmt.Errorf("%w: the checksum is %x, but should be %x", ErrDamaged, got, want)
		}
		if size > 0 {
			zxid = int64(binary.BigEndian.Uint64(part))
		}
	}
	if len(end) > longest {
		return 0, fmt.Errorf("%w: unexpected data after the end of the snapshot", ErrDamaged)
	}
	return zxid, nil
}

// decompressed decompresses a snapshot that was written with snapshot.compression.method.
func decompressed(path string, r *bufio.Reader) (io.Reader, error) {
	switch {
	case strings.HasSuffix(path, ".gz"):
		z, err := gzip.NewReader(r)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		return bufio.NewReaderSize(z, 1<<18), nil
	case strings.HasSuffix(path, ".snappy"):
		var header [16]byte
		if _, err := io.ReadFull(r, header[:]); err != nil || string(header[:8]) != "\x82SNAPPY\x00" {
			return nil, fmt.Errorf("%w: not a snappy stream", ErrDamaged)
		}
		return bufio.NewReaderSize(&snappyReader{r: r}, 1<<18), nil
	}
	return r, nil
}

// snappyReader reads the framing of Java's snappy streams: blocks, each after its length.
type snappyReader struct {
	r      io.Reader
	block  []byte
	unread []byte
}

// snappyBlockMax is far above the block size of these streams.
const snappyBlockMax = 64 << 20

func (s *snappyReader) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		var size [4]byte
		if _, err := io.ReadFull(s.r, size[:]); err != nil {
			return 0, err
		}
		n := binary.BigEndian.Uint32(size[:])
		if n > snappyBlockMax {
			return 0, fmt.Errorf("%w: a compressed block of %d bytes is too long", ErrDamaged, n)
		}
		raw, err := io.ReadAll(io.LimitReader(s.r, int64(n)))
		if err != nil || len(raw) < int(n) {
			return 0, fmt.Errorf("%w: the file ends inside a compressed block", ErrDamaged)
		}
		if size, err := s2.DecodedLen(raw); err != nil || size > snappyBlockMax {
			return 0, fmt.Errorf("%w: a block cannot be decompressed", ErrDamaged)
		}
		if s.block, err = s2.Decode(s.block[:0], raw); err != nil {
			return 0, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		s.unread = s.block
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}
