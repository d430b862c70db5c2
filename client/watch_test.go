package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestOneShotWatches(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		ctx, c := w.Context(), w.client
		_, found, created, err := c.ExistsW(ctx, "/a")
		if found || err != nil {
			t.Fatalf("exists: got %v, %v", found, err)
		}
		if _, _, ch, err := c.GetW(ctx, "/a"); !errors.Is(err, client.ErrNoNode) || ch != nil {
			t.Errorf("get of a missing node: got %v, %v, want no watch", ch, err)
		}
		w.create("/a", "")
		w.expect(created, client.EventCreated, "/a")
		w.expectEnd(created)
		_, _, changed, err := c.GetW(ctx, "/a")
		require.NoError(w, err)
		_, _, children, err := c.ChildrenW(ctx, "/a")
		require.NoError(w, err)
		w.create("/a/b", "")
		w.expect(children, client.EventChildrenChanged, "/a")
		_, err = c.Set(ctx, "/a", nil, -1)
		require.NoError(w, err)
		w.expect(changed, client.EventDataChanged, "/a")
	})
}

func TestWatchesAreRegisteredAgain(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		ctx, c := w.Context(), w.client
		other := w.dial(client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
		defer other.Close(ctx)
		for _, p := range []string{"/quiet", "/changed", "/deleted", "/parent"} {
			w.create(p, "")
		}
		watch := func(path string) <-chan client.Event {
			_, _, ch, err := c.GetW(ctx, path)
			require.NoError(w, err)
			return ch
		}
		quiet, changed, deleted := watch("/quiet"), watch("/changed"), watch("/deleted")
		_, _, parent, err := c.ChildrenW(ctx, "/parent")
		require.NoError(w, err)
		_, _, missing, err := c.ExistsW(ctx, "/missing")
		require.NoError(w, err)
		persistent, err := c.AddWatch(ctx, "/", client.Persistent)
		require.NoError(w, err)

		// Delay the new connection of this client, but not the other one's.
		hold := make(chan struct{})
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpSetWatches2 {
				<-hold
			}
			return clienttest.Answer
		})
		w.server.Drop()
		synctest.Wait()
		_, err = other.Set(ctx, "/changed", nil, -1)
		require.NoError(w, err)
		require.NoError(w, other.Delete(ctx, "/deleted", -1))
		for _, p := range []string{"/parent/x", "/missing"} {
			_, err = other.Create(ctx, p, nil, client.CreateOptions{})
			require.NoError(w, err)
		}
		close(hold)
		w.expect(changed, client.EventDataChanged, "/changed")
		w.expect(deleted, client.EventDeleted, "/deleted")
		w.expect(parent, client.EventChildrenChanged, "/parent")
		w.expect(missing, client.EventCreated, "/missing")
		w.expect(persistent.Events(), client.EventResync, "/")
		_, err = other.Create(ctx, "/later", nil, client.CreateOptions{})
		require.NoError(w, err)
		w.expect(persistent.Events(), client.EventChildrenChanged, "/")
		_, err = other.Set(ctx, "/quiet", nil, -1)
		require.NoError(w, err)
		w.expect(quiet, client.EventDataChanged, "/quiet")
	})
}

func TestManyWatchesNeedSeveralFrames(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		long := strings.Repeat("x", 1000)
		for i := range 400 {
			_, _, _, err := w.client.ExistsW(w.Context(), fmt.Sprintf("/%d%s", i, long))
			require.NoError(t, err)
		}
		frames, paths := 0, 0
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpSetWatches {
				var sw wire.SetWatches
				body := wire.NewReader(r.Body)
				sw.Decode(&body)
				frames++
				paths += sw.Exist.Len()
				if len(r.Body) > 128<<10+100 {
					t.Errorf("got a frame of %d bytes, want at most 128 KiB", len(r.Body))
				}
			}
			return clienttest.Answer
		})
		w.server.Drop()
		synctest.Wait()
		require.NoError(w, w.client.Sync(w.Context(), "/"))
		if frames != 4 || paths != 400 {
			t.Errorf("got %d paths in %d frames, want 400 in 4", paths, frames)
		}
	})
}

// refusedRenewals turns the first setWatches of a client into an operation that the server answers with an error.
type refusedRenewals struct {
	net.Conn
	refused *atomic.Bool
}

func (c refusedRenewals) Write(b []byte) (int, error) {
	renewal := wire.RequestHeader{Xid: wire.XidSetWatches, Op: wire.OpSetWatches}.Append(nil)
	if bytes.Contains(b, renewal) && !c.refused.Swap(true) {
		b = bytes.Replace(b, renewal, wire.RequestHeader{Xid: wire.XidSetWatches, Op: wire.OpLinearizable}.Append(nil), 1)
	}
	return c.Conn.Write(b)
}

func TestClientReconnectsIfItsWatchesAreRefused(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		var refused atomic.Bool
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := w.server.Dial(ctx, network, address)
			return refusedRenewals{nc, &refused}, err
		}
		c, err := client.Dial(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: dial})
		require.NoError(w, err)
		defer func() { require.NoError(w, c.Close(w.Context())) }()
		_, _, events, err := c.ExistsW(w.Context(), "/a")
		require.NoError(w, err)
		w.server.Drop()
		synctest.Wait()
		w.create("/a", "")
		w.expect(events, client.EventCreated, "/a")
		if !refused.Load() {
			t.Error("no setWatches was refused")
		}
	})
}

func TestPersistentWatches(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		ctx, c := w.Context(), w.client
		recursive, err := c.AddWatch(ctx, "/", client.Recursive)
		require.NoError(w, err)
		first, err := c.AddWatch(ctx, "/a", client.Persistent)
		require.NoError(w, err)
		second, err := c.AddWatch(ctx, "/a", client.Persistent)
		require.NoError(w, err)
		w.create("/a", "")
		w.create("/a/b", "")
		w.expect(recursive.Events(), client.EventCreated, "/a")
		w.expect(recursive.Events(), client.EventCreated, "/a/b")
		for _, x := range []*client.Watch{first, second} {
			w.expect(x.Events(), client.EventCreated, "/a")
			w.expect(x.Events(), client.EventChildrenChanged, "/a")
		}
		require.NoError(w, first.Close(ctx))
		require.NoError(w, first.Close(ctx))
		w.expectEnd(first.Events())
		_, err = c.Set(ctx, "/a", nil, -1)
		require.NoError(w, err)
		w.expect(second.Events(), client.EventDataChanged, "/a")
		require.NoError(w, second.Close(ctx))
		if err = c.RemoveWatches(ctx, "/a", client.WatcherPersistent); !errors.Is(err, client.ErrNoWatcher) {
			t.Errorf("remove after close: got %v, want %v", err, client.ErrNoWatcher)
		}
		require.NoError(w, c.RemoveWatches(ctx, "/", client.WatcherAny))
		w.expect(recursive.Events(), client.EventDataChanged, "/a")
		w.expect(recursive.Events(), client.EventRemoved, "/")
		w.expectEnd(recursive.Events())
	})
}

func TestSlowReaderGetsAResync(t *testing.T) {
	withFixture(t, client.Options{WatchEventsMax: 3}, func(w *fixture) {
		watch, err := w.client.AddWatch(w.Context(), "/", client.Recursive)
		require.NoError(w, err)
		for i := range 10 {
			w.create(fmt.Sprintf("/%d", i), "")
		}
		for i := range 3 {
			w.expect(watch.Events(), client.EventCreated, fmt.Sprintf("/%d", i))
		}
		w.expect(watch.Events(), client.EventResync, "/")
		w.create("/later", "")
		w.expect(watch.Events(), client.EventCreated, "/later")
	})
}
