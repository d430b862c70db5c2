package client_test

import (
	"bytes"
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

// dialIntercepted opens a second session, on an interceptedConn.
func (w *fixture) dialIntercepted(beforeWrite func(frame []byte)) *client.Client {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := w.server.Dial(ctx, network, address)
		return interceptedConn{conn, beforeWrite}, err
	}
	return w.dial(client.Options{Servers: []string{"a:1"}, Dialer: dial})
}

func TestPageWhoseChildrenVanishGivesWayToTheNext(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		for _, path := range []string{"/q", "/q/a", "/q/b", "/q/c"} {
			w.create(path, "")
		}
		deleteFirst := func(frame []byte) {
			if bytes.Contains(frame, []byte("/q/a")) {
				assert.NoError(w, w.client.Delete(w.Context(), "/q/a", client.AnyVersion))
			}
		}
		c := w.dialIntercepted(deleteFirst)
		defer func() { require.NoError(w, c.Close(w.Context())) }()

		page, err := c.ListPage(w.Context(), "/q", client.PageOptions{Limit: 1, Stats: true})
		require.NoError(w, err)
		require.True(w, page.More)
		require.Len(w, page.Children, 1)
		require.Equal(w, "b", page.Children[0].Name)
	})
}
