package socket

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"
)

// lingerTime is how long the last reply may take after the client has closed its side.
const lingerTime = 10 * time.Second

// Relay copies bytes between a client and a server until the server hangs up, and closes both connections. If the
// client closes its side first, it still gets the last reply. Relay calls onActivity whenever it has copied something.
func Relay(client, server net.Conn, onActivity func()) {
	var toServer sync.WaitGroup
	toServer.Go(func() {
		if err := copyAndNotify(server, client, onActivity); err != nil {
			Abort(server)
			return
		}
		_ = CloseWrite(server)
		_ = server.SetReadDeadline(time.Now().Add(lingerTime))
	})
	_ = copyAndNotify(client, server, onActivity) // with or without an error, the connection is over
	Abort(server)
	_ = client.Close()
	toServer.Wait()
}

func copyAndNotify(to io.Writer, from io.Reader, onActivity func()) (err error) {
	var buffer ReadBuffer
	defer buffer.Release()
	for n := 0; err == nil; {
		space := buffer.Next(n)
		if n, err = from.Read(space); n == 0 {
			continue
		}
		onActivity()
		if _, err := to.Write(space[:n]); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
