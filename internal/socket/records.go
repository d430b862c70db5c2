package socket

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"math"
	"net"
	"sync"
)

// Framed is the server's side of a TLS connection that carries frames with a length of four bytes in front. A TLS record
// never has parts of two frames: kazoo reads one frame and then waits for the socket, so it would see the second one only with the
// next ping. The records of one Write still share system calls.
type Framed struct {
	*tls.Conn
	transport      *corked
	limit          *LongWrites
	frameRemaining int // bytes still to come of the frame that the last Write left incomplete
}

// ServeTLS returns the server's side of a TLS connection over nc.
func ServeTLS(nc net.Conn, config *tls.Config, limit *LongWrites) *Framed {
	transport := &corked{Conn: nc}
	return &Framed{Conn: tls.Server(transport, config), transport: transport, limit: limit}
}

// HandshakeWithin performs the handshake, subject to the limit on concurrent handshakes. Nothing else may use f until it returns.
func (f *Framed) HandshakeWithin(ctx context.Context, limit *Handshakes) error {
	h := &handshake{ctx: ctx, limit: limit}
	f.transport.handshake = h
	err := f.HandshakeContext(ctx)
	h.release()
	f.transport.handshake = nil
	return err
}

// Write sends p, which begins with a frame, or continues the last one. Anything else, such as the answer to a four-letter word, is
// sent as it is. Only one goroutine at a time may call it.
func (f *Framed) Write(p []byte) (n int, err error) {
	if len(p) >= longWriteBytes {
		f.transport.beginLong(f.limit)
		defer f.transport.endLong()
	}
	part := f.takePart(p)
	if part == len(p) {
		return f.Conn.Write(p)
	}
	f.transport.cork()
	for {
		var sent int
		sent, err = f.Conn.Write(p[n : n+part])
		n += sent
		if n == len(p) || err != nil {
			break
		}
		part = f.takePart(p[n:])
	}
	if e := f.transport.uncork(); e != nil {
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

// corked is the connection below TLS. It can hold back small writes, to send them together.
type corked struct {
	net.Conn
	handshake *handshake // nil except during HandshakeWithin
	unread    []byte     // bytes that the handshake has received, and TLS has not read yet

	mu        sync.Mutex
	buffering bool // set between cork and uncork
	buffered  []byte
	long      *longWrite // nil except during a write that holds a permit of LongWrites
}

const corkedBytesMax = 64 << 10

func (c *corked) Read(p []byte) (n int, err error) {
	if len(c.unread) == 0 {
		if c.handshake == nil {
			return c.Conn.Read(p)
		}
		c.unread, err = c.handshake.receive(c.Conn)
	}
	n = copy(p, c.unread)
	c.unread = c.unread[n:]
	if len(c.unread) == 0 {
		c.unread = nil
	}
	return n, err
}

func (c *corked) Write(p []byte) (int, error) {
	if c.handshake != nil {
		c.handshake.beforeWrite()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.buffering {
		return c.send(p)
	}
	if c.buffered = append(c.buffered, p...); len(c.buffered) < corkedBytesMax {
		return len(p), nil
	}
	_, err := c.send(c.buffered)
	c.buffered = c.buffered[:0]
	return len(p), err
}

// send writes to the socket. mu is held.
func (c *corked) send(p []byte) (int, error) {
	if c.long != nil {
		return c.long.send(p)
	}
	return c.Conn.Write(p)
}

// beginLong waits for a permit. It takes mu first, because TLS also writes while it reads, and that write may be waiting for the
// client.
func (c *corked) beginLong(limit *LongWrites) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.long = limit.begin(c.Conn)
}

func (c *corked) endLong() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.long.end()
	c.long = nil
}

func (c *corked) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.buffering = true
}

func (c *corked) uncork() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.buffered) > 0 {
		_, err = c.send(c.buffered)
	}
	c.buffering, c.buffered = false, nil
	return err
}

// NetConn returns the connection below c.
func (c *corked) NetConn() net.Conn { return c.Conn }
