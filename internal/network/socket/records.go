package socket

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"math"
	"net"
)

// Framed is the server's side of a TLS connection that carries frames, each with a four-byte length prefix. Framed
// never puts parts of two frames into one TLS record. The Python client kazoo reads one frame and then waits for the
// socket to become readable, so it would not notice a second frame in the same record until the next ping. The records
// of one Write still share system calls.
type Framed struct {
	*tls.Conn
	transport      *transport
	limit          *LongWrites
	frameRemaining int // the bytes that are missing from the frame that the last Write left incomplete
}

// NewFramed returns the server's side of a TLS connection over nc.
func NewFramed(nc net.Conn, config *tls.Config, limit *LongWrites) *Framed {
	encrypted := ServerTLS(nc, config)
	return &Framed{Conn: encrypted, transport: transportOf(encrypted), limit: limit}
}

// NetConn returns the underlying TLS connection, which ignores frame boundaries.
func (f *Framed) NetConn() net.Conn { return f.Conn }

// HandshakeWithin performs the handshake, subject to the limit on concurrent handshakes. Nothing else may use f until it returns.
func (f *Framed) HandshakeWithin(ctx context.Context, limit *Handshakes) error {
	h := &handshake{ctx: ctx, limit: limit}
	f.transport.handshake = h
	err := f.HandshakeContext(ctx)
	h.succeeded = err == nil
	h.end()
	f.transport.handshake = nil
	return err
}

// Write sends p, which begins with a frame, or continues the last one. Anything else, such as the reply to a
// four-letter word, is sent as it is. Only one goroutine at a time may call it.
func (f *Framed) Write(p []byte) (n int, err error) {
	if len(p) >= longWriteBytes {
		f.transport.out.beginLong(f.limit)
		defer f.transport.out.endLong()
	}
	part := f.takePart(p)
	if part == len(p) {
		return f.Conn.Write(p)
	}
	f.transport.out.cork()
	for {
		var sent int
		sent, err = f.Conn.Write(p[n : n+part])
		n += sent
		if n == len(p) || err != nil {
			break
		}
		part = f.takePart(p[n:])
	}
	if e := f.transport.out.uncork(); e != nil {
		return 0, e
	}
	return n, err
}

// takePart returns how many bytes at the beginning of p belong to one frame, and counts them as sent.
func (f *Framed) takePart(p []byte) int {
	if f.frameRemaining == 0 {
		if len(p) < 4 {
			return len(p)
		}
		f.frameRemaining = int(min(4+uint64(binary.BigEndian.Uint32(p)), math.MaxInt32))
	}
	part := min(f.frameRemaining, len(p))
	f.frameRemaining -= part
	return part
}
