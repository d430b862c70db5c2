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

	transport     *transport // nil without TLS
	longestRecord int

	// State of the current call of Read.
	polling bool
	into    []byte
	n       int
	err     error
}

var _ io.Reader = (*Receiver)(nil)

// NewReceiver returns a receiver for nc.
func NewReceiver(nc net.Conn) *Receiver {
	if t := transportOf(nc); t != nil {
		return &Receiver{nc: nc, transport: t}
	}
	r := &Receiver{nc: nc, raw: Raw(nc)}
	r.readFunc = r.readOnce
	return r
}

// Read returns the available bytes. If there are none, it waits until the connection's deadline.
func (r *Receiver) Read(b []byte) (int, error) {
	if r.transport != nil {
		return r.readRecords(b)
	}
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
	return r.polling || !errors.Is(r.err, syscall.EAGAIN)
}

// poll is Read without waiting. It returns errNoInput if there are no bytes, or if it cannot tell.
func (r *Receiver) poll(b []byte) (int, error) {
	if r.raw == nil {
		return 0, errNoInput
	}
	r.polling = true
	n, err := r.Read(b)
	r.polling = false
	if errors.Is(err, syscall.EAGAIN) {
		return 0, errNoInput
	}
	return n, err
}

// readRecords waits for one TLS record, and adds those that have arrived with it. crypto/tls returns only one record
// per Read, so without this loop the caller could not handle them as a batch.
func (r *Receiver) readRecords(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		r.transport.polling = n > 0
		var record int
		record, err = r.nc.Read(b[n:])
		r.longestRecord = max(r.longestRecord, record)
		n += record
	}
	r.transport.polling = false
	if n > 0 {
		// Hold back any error until the next Read, as a plain socket would; crypto/tls returns a permanent error again.
		// A caller that saw the end of the stream now would not finish its reply to these bytes.
		return n, nil
	}
	return n, err
}

// LongestRecord returns the size of the longest TLS record so far. If a record did not fit into the buffer of one Read,
// only its longest part counts.
func (r *Receiver) LongestRecord() int { return r.longestRecord }
