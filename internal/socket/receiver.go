package socket

import (
	"errors"
	"io"
	"net"
	"syscall"
)

// Receiver reads from one connection. Create it with NewReceiver, and use it from one goroutine at a time.
type Receiver struct {
	nc       net.Conn
	raw      syscall.RawConn       // nil if nc is not a plain socket
	readFunc func(fd uintptr) bool // readOnce, bound in advance to save an allocation for each call

	// State of the current call of Read.
	into []byte
	n    int
	err  error
}

var _ io.Reader = (*Receiver)(nil)

// NewReceiver returns a receiver for nc.
func NewReceiver(nc net.Conn) *Receiver {
	r := &Receiver{nc: nc, raw: Raw(nc)}
	r.readFunc = r.readOnce
	return r
}

// Read returns the available bytes. If there are none, it waits until the connection's deadline.
func (r *Receiver) Read(b []byte) (int, error) {
	if r.raw == nil {
		return r.nc.Read(b)
	}
	if len(b) == 0 {
		return 0, nil
	}
	r.into = b
	err := r.raw.Read(r.readFunc)
	r.into = nil
	switch {
	case err != nil:
		return 0, err
	case r.err == nil && r.n == 0:
		return 0, io.EOF
	}
	return r.n, r.err
}

// readOnce returns false if there is nothing to read; it is then called again when there is.
func (r *Receiver) readOnce(fd uintptr) bool {
	r.n, r.err = ReadNow(fd, r.into)
	return !errors.Is(r.err, syscall.EAGAIN)
}
