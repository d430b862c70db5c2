package network

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
)

// introduction is the first frame of server 2.
var introduction = append([]byte{0, 0, 0, 26, 1, 2, 3, 4, 0x9b, 0xce, 0x5a, 0x41, 0x42, 0x4b, 1, 0xc4, 16},
	append(make([]byte, 16), 2)...)

// TestProxyCuts checks that a cut blocks one direction only, and that the blocked data arrives when the cut ends.
func TestProxyCuts(t *testing.T) {
	proxies := NewProxies(t, 2)
	// Server 1 listens behind its proxies. Its settings contain the address.
	listener, err := net.Listen("tcp", strings.Split(proxies.Specs()[0].Settings, `"`)[1])
	require.NoError(t, err)
	defer listener.Close()
	near, err := net.Dial("tcp", proxies.listeners[0].Addr().String())
	require.NoError(t, err)
	defer near.Close()
	_, err = near.Write(introduction)
	require.NoError(t, err)
	far, err := listener.Accept()
	require.NoError(t, err)
	defer far.Close()
	expect(t, far, string(introduction))
	proxies.Set(Cut{2, 1, ServerPort})
	for _, c := range []net.Conn{near, far} {
		_, err := c.Write([]byte("ab"))
		require.NoError(t, err)
	}
	expect(t, near, "ab")
	expectNothing(t, far)
	proxies.Set(Cut{2, 1, LeaderPort}, Cut{1, 2, BothPorts})
	expect(t, far, "ab")
	_, err = far.Write([]byte("cd"))
	require.NoError(t, err)
	expectNothing(t, near)
	proxies.Set()
	expect(t, near, "cd")
}

func expect(t *testing.T, c net.Conn, want string) {
	t.Helper()
	b := make([]byte, len(want))
	_ = c.SetReadDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.ReadFull(c, b); err != nil || string(b) != want {
		t.Fatalf("got %q, %v, want %q", b, err, want)
	}
}

func expectNothing(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); n != 0 || err == nil {
		t.Fatal("something arrived in a cut direction")
	}
}

// FuzzHello checks that no first frame crashes a proxy, or makes it allocate much memory.
func FuzzHello(f *testing.F) {
	f.Add(introduction[8:])
	f.Fuzz(func(t *testing.T, b []byte) {
		var n int
		var err error
		if got := allocation.Bytes(func() { n, err = helloServer(b) }); got > 64<<10 {
			t.Errorf("%d bytes allocated for %d", got, len(b))
		}
		if err != nil && !errors.Is(err, ErrHello) || err == nil && (n < 0 || n > 255) {
			t.Fatalf("%d, %v", n, err)
		}
	})
}

// TestHello checks that helloServer finds the server's number, and refuses other frames.
func TestHello(t *testing.T) {
	for _, c := range []struct {
		b    []byte
		want int
	}{
		{introduction[8:], 2},
		{append(introduction[8:33:33], 0xcc, 200), 200},
		{append(introduction[8:33:33], 0xcd, 2, 200), 0},
		{introduction[8:20], 0},
		{nil, 0},
	} {
		if n, err := helloServer(c.b); n != c.want || (err == nil) != (c.want != 0) {
			t.Errorf("%x: %d, %v, want %d", c.b, n, err, c.want)
		}
	}
}
