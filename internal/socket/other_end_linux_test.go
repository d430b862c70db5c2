package socket

import (
	"io"
	"net"
	"runtime"
	"testing"
	"time"
)

func TestOtherEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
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
	if _, err := io.CopyN(io.Discard, client, int64(sent)); err != nil {
		t.Fatal(err)
	}
	await("all is delivered", func() bool { return Undelivered(server) == 0 })

	client.Write([]byte("unread"))
	client.Close()
	await("the end is seen behind unread bytes", func() bool { return HungUp(server) })
}
