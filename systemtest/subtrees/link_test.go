package subtrees

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// link is the network between a command and its server.
type link struct {
	// delay makes every answer late.
	delay time.Duration
	// trips, if set, counts round trips.
	trips *tripCounter
	// cuts is called for each request. If it returns true, the server gets the request, but the
	// client gets no further answer on that connection.
	cuts func(wire.OpCode) bool
	// afterCut is called before that connection is closed.
	afterCut func()
	// isDown is called for each new connection. If it returns true, that connection is closed.
	isDown func() bool
}

// tripCounter counts how often a command waits. Answers that arrive while an earlier one is on its way, on any of the
// command's connections, share its round trip.
type tripCounter struct {
	atomic.Int64
	mu       sync.Mutex
	tripEnds time.Time
}

func (c *tripCounter) record(answered time.Time, delay time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if answered.After(c.tripEnds) {
		c.Add(1)
		c.tripEnds = answered.Add(delay)
	}
}

// listen returns an address that leads to target until the test ends.
func (l link) listen(t testing.TB, target string) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go l.forward(client, target)
		}
	}()
	return listener.Addr().String()
}

func (l link) forward(client net.Conn, target string) {
	defer client.Close()
	if l.isDown != nil && l.isDown() {
		return
	}
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	cut := make(chan struct{})
	go l.forwardAnswers(client, server, cut)
	if l.cuts == nil {
		_, _ = io.Copy(server, client)
		return
	}
	requests := bufio.NewReader(client)
	for isHandshake := true; ; isHandshake = false {
		frame, err := readFrame(requests)
		if err != nil {
			return
		}
		cuts := !isHandshake && l.cuts(wire.OpCode(binary.BigEndian.Uint32(frame[8:])))
		if cuts {
			close(cut)
		}
		if _, err = server.Write(frame); cuts {
			l.afterCut()
		}
		if cuts || err != nil {
			return
		}
	}
}

// readFrame returns a frame with its length, or a four-letter word as an error.
func readFrame(r *bufio.Reader) ([]byte, error) {
	head, err := r.Peek(4)
	if err != nil {
		return nil, err
	}
	length := binary.BigEndian.Uint32(head)
	if length > 2*wire.FrameBytesMax {
		return nil, io.ErrUnexpectedEOF
	}
	frame := make([]byte, 4+length)
	_, err = io.ReadFull(r, frame)
	return frame, err
}

func (l link) forwardAnswers(client, server net.Conn, cut <-chan struct{}) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	chunks := make(chan chunk, 4096)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 64<<10)
		for {
			n, err := server.Read(buffer)
			if err != nil {
				return
			}
			now := time.Now()
			if l.trips != nil {
				l.trips.record(now, l.delay)
			}
			chunks <- chunk{append([]byte(nil), buffer[:n]...), now.Add(l.delay)}
		}
	}()
	isCut := false
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		select {
		case <-cut:
			isCut = true
		default:
			_, _ = client.Write(c.bytes) // forward notices a broken connection
		}
	}
	if !isCut {
		_ = client.Close()
	}
}
