package client_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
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

func TestPagesWithoutTheExtensionShareOneList(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		for _, path := range []string{"/q", "/q/a", "/q/b", "/q/c"} {
			w.create(path, "")
		}
		var lists atomic.Int64
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpGetChildren2 {
				lists.Add(1)
			}
			return clienttest.Answer
		})
		var names []string
		for page, err := range w.client.Pages(w.Context(), "/q", client.PageOptions{Limit: 1}) {
			require.NoError(w, err)
			require.Len(w, page.Children, 1)
			names = append(names, page.Children[0].Name)
		}
		require.Equal(w, []string{"a", "b", "c"}, names)
		require.EqualValues(w, 1, lists.Load())
	})
}
