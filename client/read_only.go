package client

import (
	"context"
	"strings"
	"time"
)

// The pause between two searches for a server with a leader doubles from the first of these values to the second.
const (
	searchPauseMin = 100 * time.Millisecond
	searchPauseMax = 10 * time.Second
)

// findWritableServer runs while the client is connected to a read-only server. It looks for
// a server that has a leader, and closes the connection once it has found one, so
// that the client moves there.
func (c *Client) findWritableServer(conn *connection, broken <-chan struct{}) {
	for pause := searchPauseMin; ; pause = min(2*pause, searchPauseMax) {
		select {
		case <-time.After(pause):
		case <-broken:
			return
		}
		for _, server := range c.servers.all() {
			if c.isWritable(server, max(connectTimeoutMin, pause)) {
				c.mu.Lock()
				c.writableServer = server
				c.mu.Unlock()
				hangUp(conn.nc)
				return
			}
		}
	}
}

// isWritable asks a server with the four-letter word isro whether it takes writes.
func (c *Client) isWritable(server string, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	defer cancel()
	c.servers.rotation(server).Advance()
	reply, err := Ask(ctx, c.dial, server, "isro")
	return err == nil && strings.HasPrefix(reply, "rw")
}

// nextServer returns the server to try next: the one that findWritableServer found, or else the next one in the list.
// In the second case it also advances to the next DNS address of that server.
func (c *Client) nextServer(attempt int) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s := c.writableServer; s != "" {
		c.writableServer = ""
		return s
	}
	all := c.servers.all()
	server := all[attempt%len(all)]
	c.servers.rotation(server).Advance()
	return server
}
