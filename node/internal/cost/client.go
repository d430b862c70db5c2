package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

// client is a connection's socket, and the client at its other end.
type client struct {
	task
	s       *server
	conn    *clients.Conn
	unread  []byte
	waiting int // the number of replies that it waits for
	greeted bool
}

func (c *client) Step() worker.Next {
	next := c.conn.Step()
	if next.State == worker.Input {
		n := copy(c.conn.ReceiveBuffer(), c.unread)
		c.unread = c.unread[n:]
		c.conn.Received(n, nil)
		if n > 0 {
			next.State = worker.Again
		}
	}
	return next
}

func (c *client) Send(b []byte) (int, error) {
	calls.sends++
	for rest := b; len(rest) > 0; rest = rest[4+binary.BigEndian.Uint32(rest):] {
		if c.greeted && int32(binary.BigEndian.Uint32(rest[4:])) == -1 {
			continue // an event
		}
		if code := int32(binary.BigEndian.Uint32(rest[16:])); c.greeted && code != 0 {
			must(fmt.Errorf("a request failed with %d", code))
		}
		c.greeted = true
		c.waiting--
	}
	return len(b), nil
}

func (c *client) SendRest([]byte)          {}
func (c *client) CloseWrite()              { c.Close() }
func (c *client) Close()                   { must(io.ErrClosedPipe) }
func (c *client) Wake()                    { c.wake() }
func (c *client) Forward([]byte, []string) {}
func (c *client) StopForwarding()          {}

// sendRequests passes requests to the server, whose event loop then steps if it was woken. The log writers do not run until
// runUntilAllAnswered is called.
func (c *client) sendRequests(requests []byte, count int) {
	c.unread = requests
	c.waiting += count
	c.wake()
	c.run()
	for _, s := range servers {
		s.loop.run()
	}
}

// runUntilAllAnswered runs the cluster until all clients have their replies. Each pass advances the virtual clock by the given
// duration.
func runUntilAllAnswered(all []*client, took time.Duration) {
	for range 10_000 {
		runUntilIdle()
		now += took
		if !slices.ContainsFunc(all, func(c *client) bool { return c.waiting > 0 }) {
			return
		}
	}
	must(io.ErrNoProgress)
}

// connect opens a connection, and asks for a session.
func connect(s *server) *client {
	c := &client{s: s}
	c.worker = c
	c.conn = s.clients.Open(c, auth.Connection{Address: "127.0.0.1"}, "127.0.0.1:1")
	tasks = append(tasks, &c.task)
	hello := wire.ConnectRequest{TimeoutMs: 30_000, Password: make([]byte, wire.PasswordBytes)}
	c.sendRequests(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0), 1)
	return c
}
