package peer

import (
	"bytes"
	"fmt"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// encoder appends msgpack values to b.
type encoder struct {
	b   []byte
	enc *msgpack.Encoder
	// onLongBytes is called for byte strings that are too long to copy. If it is nil, all byte strings are copied.
	onLongBytes func(p []byte)
}

func newEncoder(dst []byte) *encoder {
	e := &encoder{b: dst}
	e.enc = msgpack.NewEncoder(e)
	return e
}

// Write implements io.Writer for the msgpack.Encoder in enc.
func (e *encoder) Write(p []byte) (int, error) {
	e.b = append(e.b, p...)
	return len(p), nil
}

// WriteByte implements io.ByteWriter, which saves msgpack an allocation per byte.
func (e *encoder) WriteByte(c byte) error {
	e.b = append(e.b, c)
	return nil
}

func (e *encoder) uint(v uint64)   { e.must(e.enc.EncodeUint(v)) }
func (e *encoder) array(n int)     { e.must(e.enc.EncodeArrayLen(n)) }
func (e *encoder) binHeader(n int) { e.must(e.enc.EncodeBytesLen(n)) }
func (e *encoder) writeNil()       { e.must(e.enc.EncodeNil()) }
func (e *encoder) bin(p []byte)    { e.binHeader(len(p)); e.b = append(e.b, p...) }
func (e *encoder) must(err error)  { invariant.Assert(err == nil, "encoding into memory failed") }

// raw appends bytes after their header.
func (e *encoder) raw(p []byte) {
	if e.onLongBytes != nil && len(p) >= noCopyBytes {
		e.onLongBytes(p)
		return
	}
	e.b = append(e.b, p...)
}

// decoder decodes msgpack values from a complete buffer. It checks every length against the remaining bytes
// first, because msgpack would allocate whatever a length claims. It keeps the first error.
type decoder struct {
	p   []byte
	r   bytes.Reader
	dec *msgpack.Decoder
	err error
}

func newDecoder(p []byte) *decoder {
	d := &decoder{}
	d.reset(p)
	return d
}

func (d *decoder) reset(p []byte) {
	d.p, d.err = p, nil
	d.r.Reset(p)
	if d.dec == nil {
		d.dec = msgpack.NewDecoder(&d.r)
	}
}

// remaining returns the number of remaining bytes; 0 after an error.
func (d *decoder) remaining() int {
	if d.err != nil {
		return 0
	}
	return d.r.Len()
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		at := fmt.Sprintf(" at byte %d of %d", len(d.p)-d.r.Len(), len(d.p))
		d.err = fmt.Errorf("%w: "+format+at, append([]any{ErrMalformed}, args...)...)
	}
}

func (d *decoder) peek() byte {
	if d.err != nil {
		return 0
	}
	c, err := d.dec.PeekCode()
	if err != nil {
		d.fail("%v", err)
	}
	return c
}

// uint reads a number, and fails if it exceeds the limit.
func (d *decoder) uint(limit uint64) uint64 {
	c := d.peek()
	if d.err != nil {
		return 0
	}
	if c > msgpcode.PosFixedNumHigh && (c < msgpcode.Uint8 || c > msgpcode.Uint64) {
		d.fail("code %#x, want an unsigned number", c)
		return 0
	}
	v, err := d.dec.DecodeUint64()
	if err != nil {
		d.fail("%v", err)
		return 0
	}
	if v > limit {
		d.fail("number %d, want at most %d", v, limit)
		return 0
	}
	return v
}

// array reads the length of an array, which must be at least atLeast and at most the number of remaining
// bytes.
func (d *decoder) array(atLeast int) int {
	if d.err != nil {
		return 0
	}
	n, err := d.dec.DecodeArrayLen()
	switch {
	case err != nil:
		d.fail("%v", err)
	case n < atLeast || n > d.r.Len():
		d.fail("array of %d elements, want %d or more in %d bytes", n, atLeast, d.r.Len())
	default:
		return n
	}
	return 0
}

// bin reads a byte string, a string or nil. The result aliases the input.
func (d *decoder) bin() []byte {
	if d.err != nil {
		return nil
	}
	n, err := d.dec.DecodeBytesLen()
	if err != nil {
		d.fail("%v", err)
		return nil
	}
	if n <= 0 {
		return nil
	}
	return d.take(n)
}

func (d *decoder) take(n int) []byte {
	if n < 0 || n > d.r.Len() {
		d.fail("%d bytes, want at most %d", n, d.r.Len())
		return nil
	}
	at := len(d.p) - d.r.Len()
	if _, err := d.r.Seek(int64(at+n), 0); err != nil {
		d.fail("%v", err)
		return nil
	}
	return d.p[at : at+n : at+n]
}

// read16ByteID reads 16 bytes.
func (d *decoder) read16ByteID(to *[16]byte) {
	b := d.bin()
	if d.err == nil && len(b) != len(to) {
		d.fail("id of %d bytes, want %d", len(b), len(to))
	}
	copy(to[:], b)
}

// skip skips n values of any type. It counts instead of recursing, so deep nesting needs no stack.
func (d *decoder) skip(n int) {
	for ; n > 0 && d.err == nil; n-- {
		c := d.peek()
		switch {
		case d.err != nil:
		case msgpcode.IsFixedArray(c) || c == msgpcode.Array16 || c == msgpcode.Array32:
			n += d.array(0)
		case msgpcode.IsFixedMap(c) || c == msgpcode.Map16 || c == msgpcode.Map32:
			if pairs, err := d.dec.DecodeMapLen(); err != nil || pairs < 0 || pairs > d.r.Len() {
				d.fail("map of %d pairs in %d bytes", pairs, d.r.Len())
			} else {
				n += 2 * pairs
			}
		case msgpcode.IsString(c) || msgpcode.IsBin(c):
			d.bin()
		case msgpcode.IsExt(c):
			_, size, err := d.dec.DecodeExtHeader()
			if err != nil {
				d.fail("%v", err)
				return
			}
			d.take(size)
		default:
			if err := d.dec.Skip(); err != nil {
				d.fail("%v", err)
			}
		}
	}
}

// expectEnd fails if bytes are left after the last value.
func (d *decoder) expectEnd() {
	if d.remaining() > 0 {
		d.fail("%d bytes too many", d.r.Len())
	}
}
