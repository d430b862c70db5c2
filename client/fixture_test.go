package client_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// fixture is a server and its client in a synctest bubble, which has fake time. The bubble fails the test
// if either leaks a goroutine.
type fixture struct {
	*testing.T
	server *clienttest.Server
	client *client.Client
	mu     sync.Mutex
	states []client.StateChange
}

func withFixture(t *testing.T, o client.Options, body func(w *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &fixture{T: t, server: clienttest.New()}
		o.Dialer = w.server.Dial
		o.OnState = func(s client.StateChange) {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.states = append(w.states, s)
		}
		if o.Servers == nil {
			o.Servers = []string{"a:1", "b:2"}
		}
		w.client = w.dial(o)
		body(w)
		if err := w.client.Close(t.Context()); err != nil {
			t.Errorf("close: %v", err)
		}
		w.server.Close()
	})
}

func (w *fixture) dial(o client.Options) *client.Client {
	w.Helper()
	c, err := client.Dial(w.Context(), o)
	require.NoError(w, err)
	return c
}

func (w *fixture) create(path, data string) {
	w.Helper()
	_, err := w.client.Create(w.Context(), path, []byte(data), client.CreateOptions{})
	require.NoError(w, err)
}

func (w *fixture) changes() []client.StateChange {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.states
}

// next returns the next event. It fails the test if none arrives.
func (w *fixture) next(events <-chan client.Event) client.Event {
	w.Helper()
	select {
	case e, ok := <-events:
		if !ok {
			w.Fatal("watch channel is closed, want an event")
		}
		return e
	case <-time.After(time.Minute):
		w.Fatal("no event")
	}
	return client.Event{}
}

func (w *fixture) expect(events <-chan client.Event, t client.EventType, path string) {
	w.Helper()
	if e := w.next(events); e.Type != t || e.Path != path {
		w.Errorf("got event %d on %s (%v), want %d on %s", e.Type, e.Path, e.Err, t, path)
	}
}

func (w *fixture) expectEnd(events <-chan client.Event) {
	w.Helper()
	synctest.Wait()
	select {
	case e, ok := <-events:
		if ok {
			w.Errorf("got event %d on %s, want a closed channel", e.Type, e.Path)
		}
	default:
		w.Error("watch channel is open, want it closed")
	}
}

func withTimeout(ctx context.Context, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(ctx, d)
	context.AfterFunc(ctx, cancel)
	return ctx
}
