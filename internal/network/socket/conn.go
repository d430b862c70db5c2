package socket

import "net"

// Conn is a connection that reads with a Receiver and writes with a Sender. One goroutine may read
// while another one writes.
type Conn struct {
	net.Conn
	in  *Receiver
	out *Sender
}

// NewConn returns nc as a Conn.
func NewConn(nc net.Conn) *Conn { return &Conn{nc, NewReceiver(nc), NewSender(nc)} }

func (c *Conn) Read(b []byte) (int, error) { return c.in.Read(b) }

func (c *Conn) Write(b []byte) (int, error) {
	n, err := c.out.Try(b)
	if err != nil || n == len(b) {
		return n, err
	}
	if err := c.out.write(b[n:]); err != nil {
		return n, err
	}
	return len(b), nil
}

// NetConn returns the connection below c.
func (c *Conn) NetConn() net.Conn { return c.Conn }
