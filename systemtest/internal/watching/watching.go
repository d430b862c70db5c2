// Package watching has a client for tests of the watch events that a server replays after a reconnect.
package watching

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/writes"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// timeout is how long a Watcher's session lasts, and how long it waits for an event.
const timeout = time.Minute

// Watcher is a client that asks the servers to replay the events that it has missed, so that it gets every event
// exactly once. The test decides when it is connected, and to which server.
type Watcher struct {
	*client.Client
	t      *testing.T
	events <-chan client.Event

	mu     sync.Mutex
	server string // "" while it must stay disconnected
	conn   net.Conn
}

// Start connects a Watcher of a subtree to a server.
func Start(t *testing.T, server, path string) *Watcher {
	t.Helper()
	w := &Watcher{t: t, server: server}
	w.Client = processes.Connect(t, client.Options{Servers: []string{"anywhere:1"}, Dialer: w.dial, SessionTimeout: timeout,
		OnState: func(client.StateChange) {}})
	watch, err := w.AddWatchWith(t.Context(), path, client.Recursive, client.WatchOptions{Replay: true})
	require.NoError(t, err)
	w.events = watch.Events()
	return w
}

func (w *Watcher) dial(ctx context.Context, network, _ string) (_ net.Conn, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.server == "" {
		return nil, errors.New("the watcher is away")
	}
	w.conn, err = client.DefaultDialer(ctx, network, w.server)
	return w.conn, err
}

// Leave breaks the connection until Return is called. It syncs first, so that the client knows the latest zxid, from
// which events are replayed.
func (w *Watcher) Leave() {
	w.t.Helper()
	writes.Sync(w.t, w.Client)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.server = ""
	if w.conn != nil {
		_ = w.conn.Close()
	}
}

// Return lets the client connect to a server.
func (w *Watcher) Return(server string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.server = server
}

// Expect checks the next event.
func (w *Watcher) Expect(kind client.EventType, path string) {
	w.t.Helper()
	select {
	case e := <-w.events:
		if e.Type != kind || e.Path != path {
			w.t.Fatalf("got %+v, want an event of type %d for %s", e, kind, path)
		}
	case <-time.After(timeout):
		w.t.Fatalf("got nothing, want an event of type %d for %s", kind, path)
	}
}

// Create creates a znode through a server. It uses a new session, not that of a Watcher.
func Create(t *testing.T, server, path string) {
	t.Helper()
	k := processes.Connect(t, client.Options{Servers: []string{server}})
	processes.Eventually(t, path+" is created", func() bool {
		_, err := k.Create(t.Context(), path, nil, client.CreateOptions{})
		return err == nil || errors.Is(err, client.ErrNodeExists)
	})
	_ = k.Close(t.Context())
}
