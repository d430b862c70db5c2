package socket

import (
	"io"
	"net"
	"sync"
	"time"
)

// lingerTime is how long the last reply may take after the client has closed its side.
const lingerTime = 10 * time.Second

// relayBytes is the size of the buffer for each direction. Idle connections keep it.
const relayBytes = 8 << 10

// Relay copies bytes between a client and a server until the server hangs up, and closes both connections. If the
// client closes its side first, it still gets the last reply. Relay calls onActivity whenever it has copied something.
func Relay(client, server net.Conn, onActivity func()) {
	var toServer sync.WaitGroup
	toServer.Go(func() {
		if _, err := copyAndNotify(server, client, onActivity); err != nil {
			Abort(server)
			return
		}
		_ = CloseWrite(server)
		_ = server.SetReadDeadline(time.Now().Add(lingerTime))
	})
	_, _ = copyAndNotify(client, server, onActivity) // with or without an error, the connection is over
	Abort(server)
	_ = client.Close()
	toServer.Wait()
}

func copyAndNotify(to io.Writer, from io.Reader, onActivity func()) (int64, error) {
	// The wrappers hide ReadFrom and WriteTo, so that io.CopyBuffer uses this buffer instead of allocating a larger
	// one.
	return io.CopyBuffer(notifyingWriter{to, onActivity}, struct{ io.Reader }{from}, make([]byte, relayBytes))
}

type notifyingWriter struct {
	io.Writer
	onActivity func()
}

func (n notifyingWriter) Write(p []byte) (int, error) {
	n.onActivity()
	return n.Writer.Write(p)
}
