package socket

import (
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOtherEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	server, err := l.Accept()
	require.NoError(t, err)
	defer server.Close()
	await := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !done(); runtime.Gosched() {
			if time.Now().After(end) {
				t.Fatal("never: " + what)
			}
		}
	}

	sender, sent := NewSender(server), 0
	await("the buffers are full", func() bool {
		n, _ := sender.Try(make([]byte, 1<<20))
		sent += n
		return n == 0
	})
	if Undelivered(server) == 0 || HungUp(server) {
		t.Errorf("with full buffers, %d bytes are undelivered; hung up: %t", Undelivered(server), HungUp(server))
	}
	_, err = io.CopyN(io.Discard, client, int64(sent))
	require.NoError(t, err)
	await("all is delivered", func() bool { return Undelivered(server) == 0 })

	client.Write([]byte("unread"))
	client.Close()
	await("the end is seen behind unread bytes", func() bool { return HungUp(server) })
}
