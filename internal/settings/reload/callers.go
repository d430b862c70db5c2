package reload

import (
	"encoding/json"
	"errors"
	"net"
	"sync"
	"time"
)

// greeting is sent to a new caller, to confirm that it will get the result of the next reload. A JSON decoder skips it
// as white space.
const greeting = "\n"

const (
	callersMax   = 32                     // the oldest caller is dropped for a new one; it has probably given up
	writeTimeout = time.Second            // for all callers of one reload together
	acceptPause  = 100 * time.Millisecond // after an error, such as a lack of file descriptors
)

// Callers are the programs that wait for the result of the next reload. The zero value never has any.
type Callers struct {
	listener *net.UnixListener

	mu      sync.Mutex
	waiting []net.Conn
}

// Listen accepts callers for this process until Close.
func (c *Callers) Listen() error {
	listener, err := listen()
	if err != nil {
		return err
	}
	c.listener = listener
	go c.accept()
	return nil
}

func (c *Callers) accept() {
	for {
		conn, err := c.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			time.Sleep(acceptPause)
		case isOperator(conn):
			c.add(conn)
		default:
			_ = conn.Close()
		}
	}
}

func (c *Callers) add(conn net.Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.waiting) == callersMax {
		_ = c.waiting[0].Close()
		c.waiting = c.waiting[1:]
	}
	c.waiting = append(c.waiting, conn)
	_, _ = conn.Write([]byte(greeting)) // cannot block, because a new socket's buffer is empty
}

func (c *Callers) take() []net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := c.waiting
	c.waiting = nil
	return waiting
}

// Answer runs a reload, and sends its result to the callers that were waiting before it began. Later callers wait for
// the next reload, because they may have written files that this one did not see.
func (c *Callers) Answer(reload func() Result) {
	waiting := c.take()
	result := reload()
	deadline := time.Now().Add(writeTimeout)
	for _, conn := range waiting {
		_ = conn.SetDeadline(deadline)
		_ = json.NewEncoder(conn).Encode(result) // the caller may have given up
		_ = conn.Close()
	}
}

// Close hangs up on all callers.
func (c *Callers) Close() {
	if c.listener != nil {
		_ = c.listener.Close()
	}
	for _, conn := range c.take() {
		_ = conn.Close()
	}
}
