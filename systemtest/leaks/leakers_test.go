package leaks

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// session is a minimal ZooKeeper client. It sends no pings.
type session struct {
	net.Conn
	in *bufio.Reader
}

func open(from, server string) (*session, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: time.Minute}
	nc, err := dialer.Dial("tcp", server)
	if err != nil {
		return nil, err
	}
	s := &session{nc, bufio.NewReaderSize(nc, 512)}
	hello := wire.ConnectRequest{TimeoutMs: 40_000, Password: make([]byte, wire.PasswordBytes)}
	if _, err := s.exchange(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0), 1); err != nil {
		_ = nc.Close()
		return nil, err
	}
	return s, nil
}

// exchange sends frames, and returns the last of this many answers.
func (s *session) exchange(frames []byte, answers int) (last []byte, err error) {
	_ = s.SetDeadline(time.Now().Add(time.Minute))
	if _, err := s.Write(frames); err != nil {
		return nil, err
	}
	for range answers {
		var length uint32
		if err := binary.Read(s.in, binary.BigEndian, &length); err != nil {
			return nil, err
		}
		last = make([]byte, length)
		if _, err := io.ReadFull(s.in, last); err != nil {
			return nil, err
		}
	}
	return last, nil
}

// leaker makes something grow as fast as it can until it is refused, and then keeps trying slowly.
type leaker struct {
	what, from, server string
	refused            atomic.Int64
	// leakOnce leaks a little, and reports whether the server has refused that.
	leakOnce func(ctx context.Context) (refused bool)
}

// run leaks until stop is set. The connections stay open until ctx ends.
func (l *leaker) run(ctx context.Context, stopRequested *atomic.Bool) {
	for ctx.Err() == nil && !stopRequested.Load() {
		if l.leakOnce(ctx) {
			l.refused.Add(1)
			pause(ctx)
		}
	}
}

func pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(250 * time.Millisecond):
	}
}

// requesting returns a leaker that sends batches of requests, and reconnects as libraries do.
func requesting(what, from, server string, op wire.OpCode, batch int, body func(n int) []byte) *leaker {
	var s *session
	n := 0
	return &leaker{what: what, from: from, server: server, leakOnce: func(ctx context.Context) bool {
		var err error
		if s == nil {
			if s, err = open(from, server); err != nil {
				pause(ctx)
				return false
			}
			opened := s
			context.AfterFunc(ctx, func() { _ = opened.Close() })
		}
		var frames []byte
		for range batch {
			n++
			start := len(frames)
			frames = wire.RequestHeader{Xid: int32(n), Op: op}.Append(wire.BeginFrame(frames))
			frames = wire.EndFrame(append(frames, body(n)...), start)
		}
		last, err := s.exchange(frames, batch)
		if err != nil {
			_ = s.Close()
			s = nil
			return false
		}
		var header wire.ReplyHeader
		r := wire.NewReader(last)
		header.Decode(&r)
		return header.Err == wire.ErrMarshalling
	}}
}

func leakZnodes(from, server string, size int) *leaker {
	body := (&wire.CreateRequest{Path: []byte("/app/jobs/job-"), Data: make([]byte, size), Flags: wire.FlagPersistentSequential,
		ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}).Append(nil)
	return requesting("znodes", from, server, wire.OpCreate, 50, func(int) []byte { return body })
}

func leakWatches(from, server string) *leaker {
	long := strings.Repeat("x", 2000)
	return requesting("watches", from, server, wire.OpExists, 50, func(n int) []byte {
		return (&wire.PathWatchRequest{Path: fmt.Appendf(nil, "/app/%d%s", n, long), Watch: true}).Append(nil)
	})
}

// leakSessions opens sessions and forgets them. They end when they expire.
func leakSessions(from, server string) *leaker {
	return &leaker{what: "sessions", from: from, server: server, leakOnce: func(ctx context.Context) bool {
		s, err := open(from, server)
		if err != nil {
			return true
		}
		stop := context.AfterFunc(ctx, func() { _ = s.Close() })
		go func() {
			_, _ = s.in.ReadByte()
			stop()
			_ = s.Close()
		}()
		return false
	}}
}
