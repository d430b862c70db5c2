package socket_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// pair returns both ends of a TCP connection.
func pair(t *testing.T) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	near, err = net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	far, err = l.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

// TestFullSocket calls Try until the socket is full. Try must not wait then, and Wait must send the
// rest, so that everything arrives in order.
func TestFullSocket(t *testing.T) {
	near, far := pair(t)
	s := socket.NewSender(near)
	sent := bytes.Repeat([]byte("0123456789abcdef"), 4<<20)
	n, err := s.Try(sent)
	if err != nil || n == 0 || n == len(sent) {
		t.Fatalf("got %d bytes, %v: want some of %d", n, err, len(sent))
	}
	if m, err := s.Try(sent[n:]); m != 0 || err != nil {
		t.Fatalf("sent %d bytes, %v into a full socket, want none", m, err)
	}
	got := make(chan []byte)
	go func() {
		b := make([]byte, len(sent)+1)
		count, _ := io.ReadFull(far, b[:len(sent)+1])
		got <- b[:count]
	}()
	require.NoError(t, s.Wait(sent[n:], time.Minute))
	if count, err := s.Try([]byte("!")); count != 1 || err != nil {
		t.Fatalf("got %d bytes, %v: want 1", count, err)
	}
	if b := <-got; !bytes.Equal(b[:len(sent)], sent) || b[len(sent)] != '!' {
		t.Fatal("the received bytes differ from those sent")
	}
}

func TestClosedSocket(t *testing.T) {
	near, _ := pair(t)
	s := socket.NewSender(near)
	_ = near.Close()
	if n, err := s.Try([]byte("x")); n != 0 || err == nil {
		t.Fatalf("got %d bytes, %v: want an error", n, err)
	}
	if err := s.Wait([]byte("x"), time.Minute); err == nil {
		t.Fatal("got no error, want one")
	}
}

// TestSend sends more pieces than fit into one call, and more bytes than fit into the socket. Some
// of the pieces are empty.
func TestSend(t *testing.T) {
	for _, wrapped := range []bool{false, true} {
		near, far := pair(t)
		if wrapped {
			near = &deadlineRecorder{Conn: near}
		}
		var pieces net.Buffers
		var want []byte
		for i := range 5000 {
			p := bytes.Repeat([]byte{byte(i)}, i%7*i%5000)
			pieces, want = append(pieces, p), append(want, p...)
		}
		got := make(chan []byte)
		go func() {
			b, _ := io.ReadAll(far)
			got <- b
		}()
		s := socket.NewSender(near)
		require.NoError(t, errors.Join(s.Send(pieces), s.Send(nil), s.Send(net.Buffers{nil, {}}), near.Close()))
		if b := <-got; !bytes.Equal(b, want) {
			t.Fatalf("%d bytes arrived, want the %d that were sent", len(b), len(want))
		}
		if err := s.Send(net.Buffers{[]byte("x")}); err == nil {
			t.Fatal("got no error of a closed connection, want one")
		}
	}
}

// deadlineRecorder is a connection that is not a plain socket and records its deadlines.
type deadlineRecorder struct {
	net.Conn
	set []time.Time
}

func (d *deadlineRecorder) SetWriteDeadline(t time.Time) error {
	d.set = append(d.set, t)
	return d.Conn.SetWriteDeadline(t)
}

// TestWaitRemovesItsDeadline: a connection that was slow once must not fail later because of an old deadline.
func TestWaitRemovesItsDeadline(t *testing.T) {
	near, far := pair(t)
	d := &deadlineRecorder{Conn: near}
	s := socket.NewSender(d)
	if n, err := s.Try([]byte("x")); n != 0 || err != nil {
		t.Fatalf("got %d bytes, %v: want none without a plain socket", n, err)
	}
	require.NoError(t, s.Wait([]byte("x"), time.Minute))
	var b [1]byte
	_, err := io.ReadFull(far, b[:])
	require.NoError(t, err)
	if len(d.set) != 2 || d.set[0].IsZero() || !d.set[1].IsZero() {
		t.Fatalf("got deadlines %v, want one and none", d.set)
	}
}
