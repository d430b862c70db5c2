package replace

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// recorded is a connection that has received some bytes.
type recorded struct {
	net.Conn
	bytes io.Reader
}

func (r recorded) Read(p []byte) (int, error)    { return r.bytes.Read(p) }
func (recorded) SetReadDeadline(time.Time) error { return nil }

// FuzzZooKeeperPorts reads what anyone can send to the ports on which a replaced server talks to ZooKeepers.
func FuzzZooKeeperPorts(f *testing.F) {
	f.Add(wire.AppendBuffer(wire.AppendLong(nil, 2), make([]byte, 36)))
	f.Add(wire.AppendString(wire.AppendLong(wire.AppendLong(nil, -65536), 2), "host:3888"))
	f.Add(wire.AppendInt(wire.AppendBuffer(wire.AppendLong(wire.AppendInt(nil, 11), 1<<32), make([]byte, 20)), -1))
	f.Fuzz(func(t *testing.T, sent []byte) {
		n := allocation.Bytes(func() {
			r := bytes.NewReader(sent)
			_, err := zookeeper.ReadIntroduction(r)
			for err == nil {
				_, err = zookeeper.ReadVote(r)
			}
			c := learner.Answer(recorded{bytes: bytes.NewReader(sent)}, time.Second)
			for err = nil; err == nil; {
				_, err = c.Receive()
			}
		})
		if limit := uint64(64*len(sent) + 1<<20); n > limit {
			t.Errorf("%d bytes allocated for %d, want at most %d", n, len(sent), limit)
		}
	})
}
