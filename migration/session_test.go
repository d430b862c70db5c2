package migration

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestSessionsContinue checks sessions from ZooKeeper servers with low and high numbers, because the first byte of a
// session's id is the number of the server that created it.
func TestSessionsContinue(t *testing.T) {
	address := embedded.Start(t)
	to := copierFor(t, address)
	to.Readable = true
	servers := []uint64{0, 1, 127, 128, 191, 192, 254}
	err := to.Begin()
	for _, server := range servers {
		id := server<<56 | 5
		s := wire.MirrorSession{ID: id, TimeoutMs: 20_000, Password: zookeeper.SessionPassword(id)}
		err = errors.Join(err, to.Session(&s))
	}
	err = errors.Join(err, to.Copied(0))
	require.NoError(t, err)
	reconnect(t, address, 0) // a new session can read the copy
	for _, server := range servers {
		if _, err := tryReconnect(address, server<<56|5); err == nil {
			t.Errorf("a session of server %d leaves the original", server)
		}
	}
	require.NoError(t, to.TakeOver(0))
	for _, server := range servers {
		id := server<<56 | 5
		if got := reconnect(t, address, id); got != id {
			t.Errorf("session %x continues as %x", id, got)
		}
	}
	if got := reconnect(t, address, 192<<56|6); got != 0 {
		t.Errorf("a session that never existed continues as %x", got)
	}
}

// reconnect returns the session id that a client gets if it reconnects with this session id from ZooKeeper.
func reconnect(t *testing.T, address string, id uint64) uint64 {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); time.Now().Before(end); {
		if answer, err := tryReconnect(address, id); err == nil {
			return answer
		}
	} // the server turns clients away until it has noticed that the cluster has taken over
	t.Fatalf("session %x: no answer", id)
	return 0
}

func tryReconnect(address string, id uint64) (uint64, error) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	password := zookeeper.SessionPassword(id)
	hello := wire.ConnectRequest{TimeoutMs: 20_000, SessionID: int64(id), Password: password[:]}
	if _, err := conn.Write(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return 0, err
	}
	var answer [4 + 4 + 4 + 8]byte // length, protocol, timeout, session
	_, err = io.ReadFull(conn, answer[:])
	return binary.BigEndian.Uint64(answer[12:]), err
}
