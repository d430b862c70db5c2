package socket

import (
	"io"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestTheLastAnswerArrives: a client may close its side after its last request.
func TestTheLastAnswerArrives(t *testing.T) {
	client, near := pair(t)
	server, far := pair(t)
	done := make(chan struct{})
	go func() {
		defer close(done)
		Relay(near, server, func() {})
	}()
	_, err := io.WriteString(client, "question")
	require.NoError(t, err)
	_ = client.CloseWrite()
	if b, err := io.ReadAll(far); string(b) != "question" || err != nil {
		t.Errorf("the server got %q, %v", b, err)
	}
	_, _ = io.WriteString(far, "answer")
	_ = far.Close()
	if b, err := io.ReadAll(client); string(b) != "answer" || err != nil {
		t.Errorf("the client got %q, %v", b, err)
	}
	<-done
}

// pair returns both ends of a TCP connection.
func pair(t *testing.T) (a, b *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	a, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	require.NoError(t, err)
	b, err = l.AcceptTCP()
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = a.Close(), b.Close() })
	return a, b
}
