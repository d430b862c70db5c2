package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	magic        = "ZKPRSNAP"
	version      = 2
	prefixBytes  = 16       // magic, version, length
	fixedBytes   = 40       // the fixed-size fields of the header, after the prefix
	headerMax    = 16 << 20 // including spans and meta
	blockBytes   = 256 << 10
	blockMax     = 1 << 20
	blockHeader  = 8
	trailerBytes = 32
	namePrefix   = "snapshot."
	tempSuffix   = ".tmp"
)

var (
	// ErrCorrupt: the file is damaged or was never finished.
	ErrCorrupt = errors.New("corrupt snapshot")
	// ErrForeign: the snapshot has another cluster or zxid than expected.
	ErrForeign = errors.New("unexpected snapshot")
	// ErrLength: a received snapshot is longer or shorter than announced.
	ErrLength = errors.New("wrong length of a received snapshot")
	// ErrTooLarge: spans and meta do not fit into a header.
	ErrTooLarge = errors.New("snapshot header too large")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Header describes the state in a snapshot.
type Header struct {
	ClusterID [16]byte
	Zxid      zxid.Zxid // the last record that it includes
	Chain     uint64    // the hash of all records up to Zxid
	Spans     []record.Span
	Meta      []byte // opaque data of the caller, such as the configuration
}

// Info describes a finished file.
type Info struct {
	Name  string
	Zxid  zxid.Zxid
	Bytes int64
}

// Name returns the file name of the snapshot as of z.
func Name(z zxid.Zxid) string { return vfs.NumberedName(namePrefix, uint64(z)) }

// ParseName is the inverse of Name. It returns false if name is not that of a snapshot.
func ParseName(name string) (zxid.Zxid, bool) {
	z, ok := vfs.ParseNumberedName(namePrefix, name)
	return zxid.Zxid(z), ok
}

func corruptError(file string, off int64, format string, args ...any) error {
	return fmt.Errorf("%w: %s at byte %d: %s; an older snapshot or the leader's can replace it",
		ErrCorrupt, file, off, fmt.Sprintf(format, args...))
}

func (h Header) encode() ([]byte, error) {
	size := prefixBytes + fixedBytes + 8*len(h.Spans) + len(h.Meta) + 4
	if size > headerMax {
		return nil, fmt.Errorf("%w: %d bytes, at most %d", ErrTooLarge, size, headerMax)
	}
	b := make([]byte, 0, size)
	le := binary.LittleEndian
	b = append(b, magic...)
	b = le.AppendUint32(b, version)
	b = le.AppendUint32(b, uint32(size))
	b = append(b, h.ClusterID[:]...)
	b = le.AppendUint64(b, uint64(h.Zxid))
	b = le.AppendUint64(b, h.Chain)
	b = le.AppendUint32(b, uint32(len(h.Spans)))
	b = le.AppendUint32(b, uint32(len(h.Meta)))
	for _, s := range h.Spans {
		b = le.AppendUint32(b, uint32(s.Epoch))
		b = le.AppendUint32(b, s.Last)
	}
	b = append(b, h.Meta...)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli)), nil
}

// headerSize reads the header's size from its prefix, or returns 0 if the prefix is invalid.
func headerSize(b []byte) int {
	le := binary.LittleEndian
	if len(b) < prefixBytes || string(b[:8]) != magic {
		return 0
	}
	if n := le.Uint32(b[12:]); n >= prefixBytes+fixedBytes+4 && n <= headerMax {
		return int(n)
	}
	return 0
}

// validHeaderChecksum reports whether a header of headerSize bytes has the right checksum.
func validHeaderChecksum(b []byte) bool {
	sum := len(b) - 4
	return crc32.Checksum(b[:sum], castagnoli) == binary.LittleEndian.Uint32(b[sum:])
}

// decodeHeader decodes a whole header of this program's version.
func decodeHeader(b []byte) (Header, bool) {
	le := binary.LittleEndian
	b = b[prefixBytes : len(b)-4]
	h := Header{Zxid: zxid.Zxid(le.Uint64(b[16:])), Chain: le.Uint64(b[24:])}
	copy(h.ClusterID[:], b)
	spans, meta := uint64(le.Uint32(b[32:])), uint64(le.Uint32(b[36:]))
	b = b[fixedBytes:]
	if 8*spans+meta != uint64(len(b)) {
		return Header{}, false
	}
	h.Spans = make([]record.Span, spans)
	for i := range h.Spans {
		h.Spans[i] = record.Span{Epoch: zxid.Epoch(le.Uint32(b[8*i:])), Last: le.Uint32(b[8*i+4:])}
	}
	h.Meta = append([]byte(nil), b[8*spans:]...)
	return h, true
}

// trailer is the end of a file.
type trailer struct {
	blocks    uint32
	fileBytes int64
	bodyBytes int64
	bodySum   uint32
}

func (t trailer) encode() []byte {
	le := binary.LittleEndian
	b := make([]byte, 4, trailerBytes)
	b = le.AppendUint32(b, t.blocks)
	b = le.AppendUint64(b, uint64(t.fileBytes))
	b = le.AppendUint64(b, uint64(t.bodyBytes))
	b = le.AppendUint32(b, t.bodySum)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeTrailer(b []byte) (trailer, bool) {
	le := binary.LittleEndian
	return trailer{
		blocks:    le.Uint32(b[4:]),
		fileBytes: int64(le.Uint64(b[8:])),
		bodyBytes: int64(le.Uint64(b[16:])),
		bodySum:   le.Uint32(b[24:]),
	}, le.Uint32(b) == 0 && le.Uint32(b[28:]) == crc32.Checksum(b[:28], castagnoli)
}

// blockChecksum returns the checksum of a block's number and bytes.
func blockChecksum(number uint32, b []byte) uint32 {
	var n [4]byte
	binary.LittleEndian.PutUint32(n[:], number)
	return crc32.Update(crc32.Checksum(n[:], castagnoli), castagnoli, b)
}
