package socket

import (
	"io"
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
)

func TestConcurrentLongWritesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := NewLongWrites(1)
		server, client := net.Pipe()
		slow, other := &newTransport(server).out, &recordWriter{}
		slow.beginLong(limit)
		began := make(chan bool, 1)
		go func() {
			other.beginLong(limit)
			began <- true
		}()
		synctest.Wait()
		if len(began) > 0 {
			t.Error("two writes have the only permit")
		}
		go func() {
			assert.NoError(t, slow.write([]byte("hello")))
			slow.endLong()
			_ = server.Close()
		}()
		<-began // although the first client has read nothing
		other.endLong()
		if got, err := io.ReadAll(client); err != nil || string(got) != "hello" || len(limit.permits) > 0 {
			t.Errorf("got %q, %v, and %d permits are taken", got, err, len(limit.permits))
		}
	})
}
