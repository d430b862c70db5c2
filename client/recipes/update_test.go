package recipes_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func appendPlus(data []byte) ([]byte, error) { return append(data, '+'), nil }

func replace(t *testing.T, c *client.Client, path, data string) {
	_, err := c.Multi(t.Context(), new(client.Ops).Delete(path, client.AnyVersion).Create(path, []byte(data), client.CreateOptions{}))
	assert.NoError(t, err)
}

func TestManyWorkersOfACounterCostFewTransactions(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const workers, each = 100, 6
		writes := w.countWrites()
		var all sync.WaitGroup
		for i := range workers {
			c := w.dialObserved(func(client.RequestInfo) { time.Sleep(time.Duration(200+i) * time.Microsecond) })
			all.Go(func() {
				defer w.close(c)
				for range each {
					_, err := recipes.NewCounter(c, "/n").Add(w.Context(), 1)
					assert.NoError(w, err)
				}
			})
		}
		all.Wait()
		sum, _ := w.server.Data("/n")
		require.Equal(w, "600", sum)
		require.LessOrEqual(w, int(writes.Load()), 8*workers*each)
	})
}

func TestUpdateBeginsAgainOnAReplacedZnode(t *testing.T) {
	check := func(t *testing.T, c *client.Client) {
		_, err := c.Create(t.Context(), "/n", []byte("old"), client.CreateOptions{})
		require.NoError(t, err)
		require.NoError(t, recipes.Update(t.Context(), c, "/n", func(data []byte) ([]byte, error) {
			if string(data) == "old" {
				replace(t, c, "/n", "new")
			}
			return appendPlus(data)
		}))
		data, _, err := c.Get(t.Context(), "/n")
		require.NoError(t, err)
		require.Equal(t, "new+", string(data))
	}
	check(t, dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}}))
	withFixture(t, func(w *fixture) { // without extensions, like ZooKeeper
		c := w.dial()
		defer w.close(c)
		check(w.T, c)
	})
}

func TestTakeReturnsTheEntryThatItDeletes(t *testing.T) {
	const entry = "/q/entry-100-0000000000"
	servers := []string{embedded.Start(t)}
	other := dialRenewing(t, client.Options{Servers: servers})
	require.NoError(t, recipes.NewQueue(other, "/q").Put(t.Context(), []byte("old"), recipes.DefaultPriority))
	var once sync.Once
	c := dialRenewing(t, client.Options{Servers: servers, OnRequest: func(_ context.Context, r client.RequestInfo) {
		if r.Path == entry {
			once.Do(func() { replace(t, other, entry, "new") })
		}
	}})
	data, err := recipes.NewQueue(c, "/q").Take(t.Context())
	require.NoError(t, err)
	require.Equal(t, "new", string(data))
}

// logins returns sessions of three users, and their identities in the form of an ACL.
func logins(t *testing.T) (clients []*client.Client, ids []client.ID) {
	servers := []string{embedded.Start(t)}
	for i := range 3 {
		login := &client.Digest{User: fmt.Sprint("user", i), Password: "pw"}
		c := dialRenewing(t, client.Options{Servers: servers, Digest: login, DefaultACL: client.CreatorACL()})
		own, err := c.Create(t.Context(), "/"+login.User, nil, client.CreateOptions{})
		require.NoError(t, err)
		acl, _, err := c.GetACL(t.Context(), own)
		require.NoError(t, err)
		clients, ids = append(clients, c), append(ids, acl[0].ID)
	}
	return clients, ids
}

func TestEveryWriterCanUseMarkers(t *testing.T) {
	clients, ids := logins(t)
	for name, perms := range map[string]client.Perms{"/shown": client.PermAll, "/hidden": client.PermAll &^ client.PermAdmin} {
		acl := []client.ACL{{Perms: perms, ID: ids[0]}, {Perms: perms, ID: ids[1]}, {Perms: client.PermRead, ID: ids[2]}}
		for _, path := range []string{name, name + "-queue"} {
			_, err := clients[0].Create(t.Context(), path, nil, client.CreateOptions{ACL: acl})
			require.NoError(t, err)
		}
		for _, c := range []*client.Client{clients[0], clients[1], clients[1], clients[0]} {
			require.NoError(t, recipes.Update(t.Context(), c, name, appendPlus), name)
			require.NoError(t, recipes.NewQueue(c, name+"-queue").Put(t.Context(), nil, 0), name)
		}
		require.ErrorIs(t, recipes.Update(t.Context(), clients[2], name, appendPlus), client.ErrNoAuth)
		data, _, err := clients[2].Get(t.Context(), name)
		require.NoError(t, err)
		assert.Equal(t, "++++", string(data))
		_, err = clients[2].Children(t.Context(), name+"-__once__")
		assert.ErrorIs(t, err, client.ErrNoAuth, "a reader")
	}
	_, err := clients[1].Children(t.Context(), "/shown-__once__")
	assert.NoError(t, err, "the writers share the markers' parent")
}

func TestUpdateWithoutALoginOrASibling(t *testing.T) {
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}})
	acl, err := client.ParseACL("ip:127.0.0.1:rw")
	require.NoError(t, err)
	_, err = c.Create(t.Context(), "/n", nil, client.CreateOptions{ACL: acl})
	require.NoError(t, err)
	require.NoError(t, recipes.Update(t.Context(), c, "/n", appendPlus))
	acl, _, err = c.GetACL(t.Context(), "/n-__once__")
	require.NoError(t, err)
	assert.Equal(t, "[ip:127.0.0.1:cdr]", fmt.Sprint(acl))

	require.NoError(t, c.EnsurePath(t.Context(), "/closed/n"))
	setPermissions(t, c, "/closed", "r")
	err = recipes.Update(t.Context(), c, "/closed/n", appendPlus)
	assert.ErrorIs(t, err, client.ErrNoAuth)
	assert.ErrorContains(t, err, "needs a marker in its sibling /closed/n-__once__")
}

func TestUpdateBlamesTheZnodeThatItMayNotWrite(t *testing.T) {
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}})
	acl, err := client.ParseACL("world:anyone:r,ip:192.0.2.1:cdrwa")
	require.NoError(t, err)
	_, err = c.Create(t.Context(), "/n", nil, client.CreateOptions{ACL: acl})
	require.NoError(t, err)
	err = recipes.Update(t.Context(), c, "/n", appendPlus)
	require.ErrorIs(t, err, client.ErrNoAuth)
	assert.NotContains(t, err.Error(), "marker")
}

// replyDropper closes its connection at the reply to one of the requests that name the markers.
type replyDropper struct {
	net.Conn
	countdown *atomic.Int32
	sent      atomic.Bool
}

func (d *replyDropper) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("__once__")) && d.countdown.Add(-1) == 0 {
		d.sent.Store(true)
	}
	return d.Conn.Write(b)
}

func (d *replyDropper) Read(b []byte) (int, error) {
	n, err := d.Conn.Read(b)
	if d.sent.Load() {
		_ = d.Close()
		return 0, net.ErrClosed
	}
	return n, err
}

func TestUpdateWritesOnceWithMarkersOfItsOwnSession(t *testing.T) {
	var countdown atomic.Int32
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := client.DefaultDialer(ctx, network, address)
		return &replyDropper{Conn: conn, countdown: &countdown}, err
	}
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}, Dialer: dial, SessionTimeout: 40 * time.Second})
	// The shared parent refuses, the session's is missing, and the client has no login. Then come the write and the marker's removal.
	for lost := range int32(5) {
		path := fmt.Sprint("/n", lost)
		acl, err := client.ParseACL("ip:127.0.0.1:rw")
		require.NoError(t, err)
		_, err = c.Create(t.Context(), path, nil, client.CreateOptions{ACL: acl})
		require.NoError(t, err)
		require.NoError(t, c.EnsurePath(t.Context(), path+"-__once__"))
		setPermissions(t, c, path+"-__once__", "r")

		countdown.Store(lost + 1)
		require.NoError(t, recipes.Update(t.Context(), c, path, appendPlus), path)
		data, _, err := c.Get(t.Context(), path)
		require.NoError(t, err)
		assert.Equal(t, "+", string(data), path)
		assert.Eventually(t, func() bool {
			markers, err := c.Children(t.Context(), fmt.Sprintf("%s-%x-__once__", path, uint64(c.SessionID())))
			return err == nil && len(markers) == 0
		}, time.Minute, time.Millisecond, path)
		assert.LessOrEqual(t, countdown.Load(), int32(0), "a reply was lost")
	}
}
