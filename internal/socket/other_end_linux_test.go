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
	theirs, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	ours, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	await := func(what string, done func() bool) {
		t.Helper()
		for end := time.Now().Add(time.Minute); !done(); runtime.Gosched() {
			if time.Now().After(end) {
				t.Fatal("never: " + what)
			}
		}
	}

	sender, sent := NewSender(ours), 0
	await("the buffers are full", func() bool {
		n, _ := sender.Try(make([]byte, 1<<20))
		sent += n
		return n == 0
	})
	if Undelivered(ours) == 0 || HungUp(ours) {
		t.Errorf("with full buffers, %d bytes are undelivered; hung up: %t", Undelivered(ours), HungUp(ours))
	}
	if _, err := io.CopyN(io.Discard, theirs, int64(sent)); err != nil {
		t.Fatal(err)
	}
	await("all is delivered", func() bool { return Undelivered(ours) == 0 })

	theirs.Write([]byte("unread"))
	theirs.Close()
	await("the end is seen behind unread bytes", func() bool { return HungUp(ours) })
}
