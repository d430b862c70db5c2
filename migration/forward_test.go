package migration

import (
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// TestForward checks that clients of a copy that they may not read reach the original, and stay there until it ends.
func TestForward(t *testing.T) {
	original, copied := embedded.Start(t), embedded.Start(t)
	to := copierFor(t, copied)
	to.Forward = []string{"127.0.0.1:1", original} // the first one is down
	require.NoError(t, to.Begin())
	dial := func(server string) *client.Client {
		forwarded, err := client.Dial(t.Context(), client.Options{Servers: []string{server}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = forwarded.Close(t.Context()) }) // the servers end with the test
		return forwarded
	}
	forwarded := dial(copied)
	_, err := forwarded.Create(t.Context(), "/written", make([]byte, 100_000), client.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, errors.Join(to.Copied(0), to.TakeOver(0)))
	_, err = forwarded.Set(t.Context(), "/written", []byte("again"), client.AnyVersion)
	assert.NoError(t, err)
	if data, _, err := dial(original).Get(t.Context(), "/written"); string(data) != "again" {
		t.Errorf("the original has %d bytes, %v", len(data), err)
	}
	if _, found, err := dial(copied).Exists(t.Context(), "/written"); found || err != nil {
		t.Errorf("a new client still reaches the original (%v)", err)
	}
}

// TestClientsWaitForTheTakeOver: when the original has ended, its clients stay connected until the copy has taken over.
func TestClientsWaitForTheTakeOver(t *testing.T) {
	copied := embedded.Start(t)
	to := copierFor(t, copied)
	endedOriginal, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = endedOriginal.Close() }()
	to.Forward = []string{endedOriginal.Addr().String()}
	const id = 1<<56 | 5
	s := wire.MirrorSession{ID: id, TimeoutMs: 20_000, Password: zookeeper.SessionPassword(id)}
	require.NoError(t, errors.Join(to.Begin(), to.Session(&s), to.Copied(0)))
	session := make(chan error, 1)
	go func() {
		got, err := tryReconnect(copied, id)
		if err == nil && got != id {
			err = fmt.Errorf("session %x continues as %x", id, got)
		}
		session <- err
		_ = endedOriginal.Close() // ends Accept, if the client was sent away
	}()
	for i := range 4 {
		conn, err := endedOriginal.Accept()
		if err != nil {
			t.Fatalf("%v; the client got: %v", err, <-session)
		}
		_, _ = conn.Read(make([]byte, 100))
		if i < 3 { // a ZooKeeper server without a leader closes most connections, but does not answer others
			_ = conn.Close()
		}
		defer func() { _ = conn.Close() }()
	}
	require.NoError(t, to.TakeOver(0))
	assert.NoError(t, <-session)
}
