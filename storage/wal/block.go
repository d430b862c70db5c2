package wal

import (
	"fmt"

	"github.com/klauspost/compress/s2"
)

// compressMinBytes is the length above which compression pays off. A disk writes at least one sector anyway.
const compressMinBytes = sectorBytes

// compressor compresses the records of each frame on its own
// (design note "Each log frame is compressed on its own"), and reuses its buffer.
type compressor struct{ buf []byte }

// compress returns the compressed records, valid until the next call, or nil if compression does not
// pay off. A frame longer than frameTarget is a single record and is never compressed, so decompression
// never needs a larger buffer.
func (p *compressor) compress(records []byte) []byte {
	if len(records) <= compressMinBytes || len(records) > frameTarget {
		return nil
	}
	if p.buf == nil {
		p.buf = make([]byte, s2.MaxEncodedLen(frameTarget))
	}
	block := s2.Encode(p.buf, records)
	if saved := len(records) - len(block); saved*8 < len(records) {
		return nil
	}
	return block
}

// decompressor decompresses blocks. It allocates its buffer only when it gets the first block.
type decompressor struct{ buf []byte }

// decompress returns the records in a block, valid until the next call. It refuses a block that claims
// to be longer than frameTarget.
func (u *decompressor) decompress(block []byte) ([]byte, error) {
	n, err := s2.DecodedLen(block)
	if err != nil {
		return nil, fmt.Errorf("%w: compressed records: %w", errFrame, err)
	}
	if n == 0 || n > frameTarget {
		return nil, fmt.Errorf("%w: compressed records of %d bytes, want 1 to %d", errFrame, n, frameTarget)
	}
	if u.buf == nil {
		u.buf = make([]byte, frameTarget)
	}
	records, err := s2.Decode(u.buf, block)
	if err != nil {
		return nil, fmt.Errorf("%w: compressed records: %w", errFrame, err)
	}
	return records, nil
}
