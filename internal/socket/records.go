package socket

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"sync"
)

// Framed is the server's side of a TLS connection that carries frames with a length of four bytes in front. A TLS record
// never has parts of two frames: kazoo reads one frame and then waits for the socket, so it would see the second one only with the
// next ping. The records of one Write still share system calls.
type Framed struct {
	*tls.Conn
	below *corked
}

// ServeTLS returns the server's side of a TLS connection over nc.
func ServeTLS(nc net.Conn, config *tls.Config) *Framed {
	below := &corked{Conn: nc}
	return &Framed{tls.Server(below, config), below}
}

// Write sends p, which begins with a frame. Anything else, such as the answer to a four-letter word, is sent as it is.
func (f *Framed) Write(p []byte) (n int, err error) {
	if firstFrame(p) == len(p) {
		return f.Conn.Write(p)
	}
	f.below.cork()
	for sent := 0; n < len(p) && err == nil; n += sent {
		sent, err = f.Conn.Write(p[n : n+firstFrame(p[n:])])
	}
	if e := f.below.uncork(); e != nil {
		return 0, e
	}
	return n, err
}

// firstFrame returns the length of the frame at the beginning of p, or that of p if there is none.
func firstFrame(p []byte) int {
	if len(p) < 4 {
		return len(p)
	}
	return int(min(4+uint64(binary.BigEndian.Uint32(p)), uint64(len(p))))
}

// corked is a connection that can hold back small writes, to send them together.
type corked struct {
	net.Conn
	mu    sync.Mutex
	holds bool
	held  []byte
}

const corkedBytesMax = 64 << 10

func (c *corked) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.holds {
		return c.Conn.Write(p)
	}
	if c.held = append(c.held, p...); len(c.held) < corkedBytesMax {
		return len(p), nil
	}
	_, err := c.Conn.Write(c.held)
	c.held = c.held[:0]
	return len(p), err
}

func (c *corked) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = true
}

func (c *corked) uncork() (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.held) > 0 {
		_, err = c.Conn.Write(c.held)
	}
	c.holds, c.held = false, nil
	return err
}

// NetConn returns the connection below c.
func (c *corked) NetConn() net.Conn { return c.Conn }
