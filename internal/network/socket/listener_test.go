package socket_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

func listen(t *testing.T, network, address string) *socket.Listener {
	t.Helper()
	bare, err := net.Listen(network, address)
	if errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT) {
		t.Skipf("this system does not support such addresses: %v", err)
	}
	require.NoError(t, err)
	l, err := socket.NewListener(bare)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// accept returns both ends of a connection.
func accept(t *testing.T, l *socket.Listener) (server, client net.Conn) {
	t.Helper()
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	server, err = l.Accept()
	require.NoError(t, err)
	limit := time.Now().Add(10 * time.Second)
	require.NoError(t, errors.Join(server.SetDeadline(limit), client.SetDeadline(limit)))
	t.Cleanup(func() { _, _ = server.Close(), client.Close() })
	return server, client
}

// A listener for both address families reports a client's address like the net package. The
// accepted connection is a plain socket, and closes like one.
func TestAccept(t *testing.T) {
	for name, address := range map[string]string{"IPv4": "127.0.0.1:0", "IPv6": "[::1]:0", "both": "[::]:0"} {
		t.Run(name, func(t *testing.T) {
			server, client := accept(t, listen(t, "tcp", address))
			if got, want := server.RemoteAddr().String(), client.LocalAddr().String(); got != want {
				t.Errorf("the client's address is %s, want %s", got, want)
			}
			if socket.Raw(server) == nil {
				t.Error("the accepted connection is not a plain socket")
			}
			_, err := client.Write([]byte("hello"))
			require.NoError(t, err)
			b := make([]byte, 8)
			if n, err := socket.NewReceiver(server).Read(b); err != nil || string(b[:n]) != "hello" {
				t.Errorf("received %q, %v", b[:n], err)
			}
			require.NoError(t, socket.NewSender(server).Send(net.Buffers{[]byte("bye")}))
			require.NoError(t, server.(interface{ CloseWrite() error }).CloseWrite())
			if got, err := io.ReadAll(client); err != nil || string(got) != "bye" {
				t.Errorf("the client received %q, %v", got, err)
			}
		})
	}
}

func TestCloseEndsAccept(t *testing.T) {
	l := listen(t, "tcp", "127.0.0.1:0")
	ended := make(chan error, 1)
	go func() {
		_, err := l.Accept()
		ended <- err
	}()
	address := l.Addr().String()
	require.NoError(t, l.Close())
	if err := <-ended; !errors.Is(err, net.ErrClosed) {
		t.Errorf("Accept ended with %v, want %v", err, net.ErrClosed)
	}
	if c, err := net.Dial("tcp", address); err == nil {
		_ = c.Close()
		t.Error("the address still accepts connections")
	}
}

// A deadline ends a waiting read on an accepted connection.
func TestAcceptedHasDeadlines(t *testing.T) {
	server, _ := accept(t, listen(t, "tcp", "127.0.0.1:0"))
	require.NoError(t, server.SetReadDeadline(time.Now().Add(-time.Second)))
	if _, err := socket.NewReceiver(server).Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %v, want %v", err, os.ErrDeadlineExceeded)
	}
}
