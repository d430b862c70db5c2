package embedded_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// route is a dialer that connects a client to one chosen server, or to none.
type route struct {
	mu      sync.Mutex
	address string
	conn    net.Conn
}

func (r *route) dial(ctx context.Context, network, _ string) (_ net.Conn, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.address == "" {
		return nil, errors.New("no route")
	}
	r.conn, err = (&net.Dialer{}).DialContext(ctx, network, r.address)
	return r.conn, err
}

func (r *route) setAddress(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.address = address
	if r.conn != nil {
		_ = r.conn.Close()
	}
}

func connectThrough(t *testing.T, r *route) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Options{Servers: []string{"route:1"}, Dialer: r.dial, SessionTimeout: time.Minute,
		WatchEventsMax: 8, OnState: func(client.StateChange) {}})
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func replayedEvents(t *testing.T, c *client.Client) <-chan client.Event {
	t.Helper()
	w, err := c.AddWatchWith(t.Context(), "/", client.Recursive, client.WatchOptions{Replay: true})
	require.NoError(t, err)
	return w.Events()
}

func TestWatchCatchesUpAtAnotherServer(t *testing.T) {
	t.Parallel()
	servers := embedded.StartCluster(t, 3).Addresses()
	r := &route{address: servers[0]}
	events := replayedEvents(t, connectThrough(t, r))
	writer := connectThrough(t, &route{address: servers[1]})
	for round, server := range servers {
		r.setAddress("")
		var paths []string
		for i := range 30 {
			path, err := writer.Create(t.Context(), fmt.Sprintf("/%d-%d", round, i), nil, client.CreateOptions{})
			require.NoError(t, err)
			paths = append(paths, path)
		}
		r.setAddress(server)
		for _, path := range paths {
			if e := <-events; e.Type != client.EventCreated || e.Path != path {
				t.Fatalf("got %+v, want the creation of %s", e, path)
			}
		}
	}
}

// Package clienttest replays nothing, like ZooKeeper and earlier releases.
func TestServerWithoutReplayCausesResync(t *testing.T) {
	t.Parallel()
	address, stop, err := clienttest.New().Listen()
	require.NoError(t, err)
	t.Cleanup(stop)
	r := &route{address: address}
	events := replayedEvents(t, connectThrough(t, r))
	r.setAddress(address)
	if e := <-events; e.Type != client.EventResync {
		t.Errorf("got %+v, want EventResync", e)
	}
}
