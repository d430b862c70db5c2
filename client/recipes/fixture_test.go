package recipes_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

// fixture is an in-memory server in a synctest bubble, which has fake time.
type fixture struct {
	*testing.T
	server *clienttest.Server
}

func withFixture(t *testing.T, body func(w *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &fixture{t, clienttest.New()}
		body(w)
		w.server.Close()
	})
}

// dial opens a session. Tests end it with close.
func (w *fixture) dial() *client.Client {
	w.Helper()
	c, err := client.Dial(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
	require.NoError(w, err)
	return c
}

func (w *fixture) close(clients ...*client.Client) {
	for _, c := range clients {
		_ = c.Close(w.Context())
	}
}

func (w *fixture) names(c *client.Client, path string) []string {
	w.Helper()
	names, err := c.Children(w.Context(), path)
	require.NoError(w, err)
	return names
}

// timeout returns a context with a timeout.
func (w *fixture) timeout(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(w.Context(), d)
	context.AfterFunc(ctx, cancel)
	return ctx
}
