package client_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestDeleteAllGoesOnAfterALostConnection(t *testing.T) {
	for _, op := range []wire.OpCode{wire.OpGetChildren2, wire.OpMulti} {
		withFixture(t, client.Options{}, func(w *fixture) {
			w.create("/a", "")
			for i := range 10 {
				w.create(fmt.Sprint("/a/", i), "")
			}
			w.loseAnswers(op, 2)
			_, err := w.client.DeleteAll(w.Context(), "/a", 3)
			require.NoError(w, err)
			_, exists := w.server.Data("/a")
			require.False(w, exists)
		})
	}
}

func TestDeleteAllGivesUpIfEveryConnectionBreaks(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/a", "")
		attempts := w.loseAnswers(wire.OpGetChildren2, 100)
		_, err := w.client.DeleteAll(w.Context(), "/a", 3)
		require.ErrorIs(w, err, client.ErrConnectionLoss)
		require.EqualValues(w, 5, attempts.Load())
	})
}

func TestDeleteAllDeletesAZnodeThatIsCreatedMeanwhile(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		w.create("/a", "")
		w.create("/a/early", "")
		var once sync.Once
		c := w.dialIntercepted(func(frame []byte) {
			if bytes.Contains(frame, []byte("/a/early")) { // the client has listed the children
				once.Do(func() { w.create("/a/late", "") })
			}
		})
		defer func() { require.NoError(w, c.Close(w.Context())) }()

		done, err := c.DeleteAll(w.Context(), "/a", 10)
		require.NoError(w, err)
		require.Equal(w, 3, done.Nodes)
	})
}

// withACLs is withFixture for a real server, because clienttest does not check ACLs.
func withACLs(t *testing.T, body func(w *fixture)) {
	w := &fixture{T: t}
	w.client = w.dial(client.Options{Servers: []string{embedded.Start(t)}})
	defer w.client.Close(t.Context())
	body(w)
}

func (w *fixture) protect(path string, everyone client.Perms) {
	w.Helper()
	_, err := w.client.SetACL(w.Context(), path, []client.ACL{wire.WorldAnyone(everyone)}, client.AnyVersion)
	require.NoError(w, err)
}

// deleteAllWith deletes /a in another session, and calls disturb before the first transaction.
func (w *fixture) deleteAllWith(batch int, disturb func(net.Conn)) (client.Deleted, error) {
	var once sync.Once
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := client.DefaultDialer(ctx, network, address)
		return interceptedConn{conn, func(frame []byte) {
			if bytes.Contains(frame, wire.AppendMultiEnd(nil)) {
				once.Do(func() { disturb(conn) })
			}
		}}, err
	}
	c := w.dial(client.Options{Servers: []string{w.client.Server()}, Dialer: dial})
	defer c.Close(w.Context())
	return c.DeleteAll(w.Context(), "/a", batch)
}

func TestDeleteAllWithUnlistableZnodes(t *testing.T) {
	withACLs(t, func(w *fixture) {
		for batch := 1; batch <= 8; batch++ {
			for _, path := range []string{"/a", "/a/1", "/a/2", "/a/2/hidden", "/a/3", "/a/open", "/a/open/x", "/a/open/x/y"} {
				w.create(path, "")
			}
			for _, path := range []string{"/a/1", "/a/2", "/a/3"} {
				w.protect(path, client.PermDelete)
			}
			done, err := w.client.DeleteAll(w.Context(), "/a", batch)
			require.ErrorIs(w, err, client.ErrNoAuth)
			require.Zero(w, done.Nodes)

			require.NoError(w, w.client.Delete(w.Context(), "/a/2/hidden", client.AnyVersion))
			done, err = w.client.DeleteAll(w.Context(), "/a", batch)
			require.NoError(w, err)
			require.Equal(w, 7, done.Nodes)
		}
	})
}

func TestDeleteAllStopsAtARefusalThatAVanishedZnodeHides(t *testing.T) {
	withACLs(t, func(w *fixture) {
		for _, path := range []string{"/a", "/a/kept", "/a/kept/x", "/a/open", "/a/open/x", "/a/open/y"} {
			w.create(path, "")
		}
		w.protect("/a/kept", client.PermRead)
		done, err := w.deleteAllWith(3, func(net.Conn) {
			assert.NoError(w, w.client.Delete(w.Context(), "/a/open/y", client.AnyVersion))
		})
		require.ErrorIs(w, err, client.ErrNoAuth)
		require.Zero(w, done.Nodes)
	})
}

func TestDeleteAllSparesANewTreeAfterALostAnswer(t *testing.T) {
	for everyone, want := range map[client.Perms]error{client.PermAll: nil, client.PermWrite: client.ErrConnectionLoss} {
		withACLs(t, func(w *fixture) {
			w.create("/a", "")
			w.protect("/a", everyone)
			_, err := w.deleteAllWith(10, func(conn net.Conn) {
				o := client.CreateOptions{ACL: []client.ACL{wire.WorldAnyone(everyone)}}
				_, err := w.client.Multi(w.Context(), new(client.Ops).Delete("/a", 0).Create("/a", nil, o))
				assert.NoError(w, err)
				assert.NoError(w, conn.Close())
			})
			require.ErrorIs(w, err, want)
			require.NoError(w, w.client.Delete(w.Context(), "/a", 0), "the new one still exists")
		})
	}
}

func TestDeleteAllDeletesMoreDataThanOneTransactionMay(t *testing.T) {
	longtests.Mark(t)
	value := string(make([]byte, 1_000_000))
	for name, everyone := range map[string]client.Perms{"readable": wire.PermAll, "unreadable": wire.PermAdmin} {
		t.Run(name, func(t *testing.T) {
			withACLs(t, func(w *fixture) {
				w.create("/leak", "")
				for i := range 300 {
					w.create(fmt.Sprint("/leak/", i), value)
					w.protect(fmt.Sprint("/leak/", i), everyone)
				}
				done, err := w.client.DeleteAll(w.Context(), "/leak", 0)
				require.NoError(w, err)
				require.Equal(w, client.Deleted{Nodes: 301}, done)
			})
		})
	}
}
