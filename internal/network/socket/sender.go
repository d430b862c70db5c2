package socket

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// Sender writes to one connection. Create it with NewSender.
type Sender struct {
	nc        net.Conn
	raw       syscall.RawConn       // nil if nc is not a plain socket
	writeFunc func(fd uintptr) bool // writeOnce, bound in advance to save an allocation for each call

	records   *recordWriter // nil without TLS
	encrypted int           // leading bytes that Try reported as unsent, but has already encrypted

	// State of the current call of try().
	pieces net.Buffers
	gather gather
	err    error
	single [1][]byte // lets Try pass one piece without an allocation
}

// NewSender returns a sender for nc. If nc uses TLS, its handshake must be complete.
func NewSender(nc net.Conn) *Sender {
	if u, ok := nc.(*unified); ok {
		nc = u.NetConn()
	}
	if t := transportOf(nc); t != nil {
		return &Sender{nc: nc, records: &t.out}
	}
	s := &Sender{nc: nc, raw: Raw(nc)}
	s.writeFunc = s.writeOnce
	return s
}

// Raw returns access to nc's descriptor, or nil if nc is not a plain socket.
func Raw(nc net.Conn) syscall.RawConn {
	var c syscall.Conn
	// Match the concrete types, because a wrapper that embeds a socket expects its own methods to be called.
	switch nc := nc.(type) {
	case *net.TCPConn:
		c = nc
	case *accepted:
		c = nc
	}
	if c == nil || !rawCalls {
		return nil
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}

// Try sends as much of b as possible without waiting, and returns how much, which may be nothing.
// The caller must pass the rest to Send or Wait, before any other bytes.
func (s *Sender) Try(b []byte) (int, error) {
	if s.records != nil {
		return s.tryEncrypted(b)
	}
	s.single[0] = b
	left, err := s.try(s.single[:])
	n := len(b)
	if len(left) > 0 {
		n -= len(left[0])
	}
	s.single[0] = nil
	return n, err
}

// Send sends all pieces, and waits for the socket if necessary. It modifies the list of pieces, but not their bytes.
func (s *Sender) Send(pieces net.Buffers) error {
	if s.records != nil {
		return s.sendEncrypted(pieces)
	}
	left, err := s.try(pieces)
	if err == nil && len(left) > 0 {
		_, err = left.WriteTo(s.nc)
	}
	return err
}

// try sends as much as possible without waiting, and returns the rest.
func (s *Sender) try(pieces net.Buffers) (left net.Buffers, err error) {
	if s.raw == nil {
		return pieces, nil
	}
	s.pieces, s.err = pieces, nil
	err = s.raw.Write(s.writeFunc)
	left, s.pieces = s.pieces, nil
	if err == nil {
		err = s.err
	}
	return left, err
}

// writeOnce always returns true, so that try() does not wait for the socket.
func (s *Sender) writeOnce(fd uintptr) bool {
	for s.consume(0); len(s.pieces) > 0; {
		n, err := s.gather.writeNow(fd, s.pieces)
		s.consume(n)
		if err != nil {
			if !errors.Is(err, syscall.EAGAIN) {
				s.err = err
			}
			break
		}
	}
	return true
}

// consume removes n bytes, and any empty pieces after them, from the front of s.pieces.
func (s *Sender) consume(n int) {
	for len(s.pieces) > 0 && n >= len(s.pieces[0]) {
		n -= len(s.pieces[0])
		s.pieces[0] = nil
		s.pieces = s.pieces[1:]
	}
	if n > 0 {
		s.pieces[0] = s.pieces[0][n:]
	}
}

// Wait sends all of b, and fails if that takes longer than timeout.
func (s *Sender) Wait(b []byte, timeout time.Duration) error {
	if err := s.nc.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if err := s.write(b); err != nil {
		return err
	}
	// Remove the deadline: once it has passed, it would also fail the next Try.
	return s.nc.SetWriteDeadline(time.Time{})
}

// write sends all of b to a socket that is probably full.
func (s *Sender) write(b []byte) error {
	if s.records != nil {
		return s.sendEncrypted(net.Buffers{b})
	}
	_, err := s.nc.Write(b)
	return err
}
