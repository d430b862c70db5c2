package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestRenewedSession(t *testing.T) {
	withFixture(t, client.Options{RenewSession: true}, func(w *fixture) {
		ctx, c := w.Context(), w.client
		require.NoError(w, c.AddAuth(ctx, "digest", []byte("anna:secret")))
		w.create("/a", "")
		_, _, oneShot, err := c.GetW(ctx, "/a")
		require.NoError(w, err)
		persistent, err := c.AddWatch(ctx, "/", client.Recursive)
		require.NoError(w, err)
		old := c.SessionID()
		pinned, renews := c.PinSession(ctx)
		if _, again := c.PinSession(pinned); !renews || again {
			t.Errorf("got renews %v, and %v for a pinned context", renews, again)
		}
		w.server.Refuse(true)
		w.server.Expire()
		synctest.Wait()
		results := make(chan error)
		go func() { _, err := c.Create(pinned, "/old", nil, client.CreateOptions{}); results <- err }()
		synctest.Wait()
		w.server.Refuse(false)
		for _, err := range []error{<-results, w.next(oneShot).Err, c.Sync(pinned, "/")} {
			if !errors.Is(err, client.ErrSessionExpired) {
				t.Errorf("got %v, want ErrSessionExpired for all that belongs to the old session", err)
			}
		}
		w.expect(persistent.Events(), client.EventResync, "/")
		w.create("/new", "")
		w.expect(persistent.Events(), client.EventCreated, "/new")
		var removed atomic.Bool
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			removed.CompareAndSwap(false, r.Op == wire.OpRemoveWatches)
			return clienttest.Answer
		})
		if require.NoError(w, persistent.Close(pinned)); !removed.Load() {
			t.Error("a closed watch stays on the server")
		}
		ids, err := c.WhoAmI(ctx)
		if err != nil || !slices.Contains(ids, client.ID{Scheme: "digest", ID: "anna"}) || c.SessionID() == old {
			t.Errorf("got %v, %v in session %x after %x", ids, err, c.SessionID(), old)
		}
		if !slices.ContainsFunc(w.changes(), func(s client.StateChange) bool { return s.State == client.StateExpired }) {
			t.Errorf("got states %v, want an expiry among them", w.changes())
		}
	})
}

// laggingServerConn rejects a client, like a server that has not reached the client's last transaction.
type laggingServerConn struct{ net.Conn }

func (c laggingServerConn) Write(b []byte) (int, error) {
	var hello wire.ConnectRequest
	r := wire.NewReader(b[wire.FrameHeaderBytes:])
	if hello.Decode(&r); hello.LastZxidSeen != 0 {
		return c.Conn.Write([]byte{0xff, 0xff, 0xff, 0xff}) // the server closes the connection
	}
	return c.Conn.Write(b)
}

func TestServersWithOlderData(t *testing.T) {
	for _, keepsSessions := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := clienttest.New()
			defer s.Close()
			var restored atomic.Bool
			c, err := client.Dial(t.Context(), client.Options{Servers: []string{"a:1"}, OnState: func(client.StateChange) {},
				Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
					nc, err := s.Dial(ctx, network, address)
					if err == nil && restored.Load() {
						nc = laggingServerConn{nc}
					}
					return nc, err
				}})
			require.NoError(t, err)
			defer c.Close(t.Context())
			require.NoError(t, c.Sync(t.Context(), "/"))
			if restored.Store(true); keepsSessions {
				s.Drop()
			} else {
				s.Expire()
			}
			synctest.Wait()
			if err := c.Sync(withTimeout(t.Context(), 3*c.SessionTimeout()), "/"); !errors.Is(err, client.ErrSessionExpired) {
				t.Errorf("the servers keep sessions: %v; got %v, want ErrSessionExpired", keepsSessions, err)
			}
		})
	}
}

func TestLongOutageIsLoggedAndSurvived(t *testing.T) {
	var log bytes.Buffer
	before := slog.Default()
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	defer slog.SetDefault(before)
	withFixture(t, client.Options{}, func(w *fixture) {
		c := w.dial(client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
		w.server.Refuse(true)
		w.server.Drop()
		time.Sleep(time.Minute)
		w.server.Refuse(false)
		require.NoError(w, c.Sync(w.Context(), "/"))
		require.NoError(w, c.Close(w.Context()))
	})
	if text := log.String(); strings.Count(text, "connection refused") != 2 {
		t.Errorf("logged %q, want the reason twice in a minute", text)
	}
}

func TestSlowServersAreReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := clienttest.New()
		defer s.Close()
		c, err := client.Dial(withTimeout(t.Context(), time.Minute), client.Options{
			Servers: []string{"a:1,b:1,c:1,d:1,e:1"}, SessionTimeout: 4 * time.Second, OnState: func(client.StateChange) {},
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				select {
				case <-time.After(3 * time.Second):
					return s.Dial(ctx, network, address)
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			}})
		require.NoError(t, err)
		defer c.Close(t.Context())
		s.Drop()
		synctest.Wait()
		if err := c.Sync(withTimeout(t.Context(), 4*time.Second), "/"); err != nil {
			t.Errorf("the client did not remember how long connecting takes: %v", err)
		}
	})
}

// TestConfirmCountsOnlyReportedRequests: a follower may not yet have reported the requests of the last quarter of a timeout
// to the leader.
func TestConfirmCountsOnlyReportedRequests(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		timeout := w.client.SessionTimeout()
		for range 50 {
			time.Sleep(timeout / 7)
			until, err := w.client.Confirm(w.Context(), "/")
			require.NoError(w, err)
			if left := time.Until(until); left < timeout/2 {
				t.Fatalf("the session is said to live for %v", left)
			}
		}
		if until, _ := w.client.Confirm(w.Context(), "/"); time.Until(until) > timeout*3/4 {
			t.Errorf("the session is said to live for %v", time.Until(until))
		}
		if _, err := w.client.Confirm(w.Context(), "/missing"); !errors.Is(err, client.ErrNoNode) {
			t.Errorf("got %v, want ErrNoNode", err)
		}
	})
}

func TestStopWatch(t *testing.T) {
	withFixture(t, client.Options{Chroot: "/zookeeper"}, func(w *fixture) {
		var removals atomic.Int32
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpRemoveWatches {
				removals.Add(1)
			}
			return clienttest.Answer
		})
		watch := func() <-chan client.Event {
			_, _, events, err := w.client.ExistsW(w.Context(), "/a")
			require.NoError(w, err)
			return events
		}
		first, second := watch(), watch()
		for i, events := range []<-chan client.Event{first, second} {
			w.client.StopWatch("/a", events)
			if w.expectEnd(events); int(removals.Load()) != i {
				t.Errorf("got %d removals on the server after %d of 2 watches were stopped", removals.Load(), i+1)
			}
		}
		w.client.StopWatch("/a", watch())
		last := watch()
		w.create("/a", "")
		w.expect(last, client.EventCreated, "/a")
	})
}

func TestServersMayBeConnectStrings(t *testing.T) {
	for servers, want := range map[string]string{
		"a:1,b/zookeeper":       "[a:1 b:2181] true",
		"a:1 b:2/zookeeper":     "[a:1 b:2] true",
		"/run/zk.sock":          "[/run/zk.sock] false",
		"a:1/zookeeper b:2/app": "two chroots",
		"a:1,b:x":               `"b:x" is not host:port`,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := clienttest.New()
			defer s.Close()
			var tried []string
			c, err := client.Dial(t.Context(), client.Options{Servers: strings.Fields(servers),
				Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
					if !slices.Contains(tried, address) {
						tried = append(tried, address)
						return nil, errors.New("connection refused")
					}
					return s.Dial(ctx, network, address)
				}})
			got := fmt.Sprint(err)
			if err == nil {
				defer c.Close(t.Context())
				_, inside, _ := c.Exists(t.Context(), "/quota")
				got = fmt.Sprint(slices.Sorted(slices.Values(tried)), inside)
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", servers, got, want)
			}
		})
	}
}
